apiVersion: v1
kind: Service
metadata:
  name: {{ include "weir.name" . }}
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Instances connect to each other before they are ready.
  publishNotReadyAddresses: true
  selector: {{- include "weir.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 8470, targetPort: http}
    {{- if ne .Values.mode "single" }}
    - {name: peers, port: 8471, targetPort: peers}
    {{- end }}
