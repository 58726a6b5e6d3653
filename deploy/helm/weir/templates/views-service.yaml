{{- /* The other name keeps a ServiceMonitor from scraping each pod twice. */}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weir.name" . }}-views
  labels: {{ set (include "weir.labels" . | fromYaml) "app.kubernetes.io/name" "weir-views" | toJson }}
spec:
  selector: {{- include "weir.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 8470, targetPort: http}
