{{- if and (ne .Values.mode "single") (not .Values.peerTLSSecret) }}
{{- $name := print (include "weir.name" .) "-peer-tls" }}
{{- /* With access to a cluster, even an empty list has a kind. */}}
{{- if not (lookup "v1" "Pod" .Release.Namespace "") }}
  {{- fail "without access to the Kubernetes API, as in helm template, each run would generate another certificate and split the cluster: set peerTLSSecret, or use --dry-run=server" }}
{{- end }}
{{- $data := get (lookup "v1" "Secret" .Release.Namespace $name) "data" }}
{{- if not $data }}
  {{- /* The authority's key is discarded, so it can sign no other certificate. */}}
  {{- $ca := genCA (print $name "-ca") 3650 }}
  {{- $cert := genSignedCert "weir" nil (list (include "weir.setting" (list . "cluster.tls.role") | default "weir")) 3650 $ca }}
  {{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $cert.Cert) "tls.key" (b64enc $cert.Key) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "weir.labels" . | nindent 4 }}
type: kubernetes.io/tls
data: {{ toJson $data }}
{{- end }}
