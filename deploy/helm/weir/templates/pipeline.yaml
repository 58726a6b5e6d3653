{{- /*
Large files have an immutable ConfigMap for each version, as all files had with earlier charts. Such
a ConfigMap stays while a pod uses it, so that the pod can be replaced during the roll.
*/}}
{{- $versions := dict }}
{{- if include "weir.filesAreLarge" . }}
  {{- $_ := set $versions (include "weir.configMap" .) (include "weir.files" .) }}
{{- end }}
{{- range $pod := get (lookup "v1" "Pod" .Release.Namespace "") "items" | default list }}
  {{- range $pod.spec.volumes }}
    {{- $used := dig "configMap" "name" "" . }}
    {{- if and (regexMatch (printf "^%s-[0-9a-f]{10}$" (include "weir.name" $)) $used) (not (hasKey $versions $used)) }}
      {{- $old := lookup "v1" "ConfigMap" $.Release.Namespace $used }}
      {{- if eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" $old) $.Release.Name }}
        {{- $_ := set $versions $used (toJson $old.data) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $name, $files := $versions }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
immutable: true
data: {{ $files }}
{{- end }}
