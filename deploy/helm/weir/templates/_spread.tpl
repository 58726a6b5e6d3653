{{/*
Keeps the pods of a cluster apart, so that the loss of one node or zone leaves a majority.

In a Deployment, a new pod must avoid only the pods of its own version. The others are about to
leave, and counting them would often put two new pods on one node.

ScheduleAnyway becomes a preferred anti-affinity. As a topology spread constraint, it would ignore
each node that lacks one of the labels, and so all nodes of a cluster without zones. Anti-affinity
has matchLabelKeys since Kubernetes 1.31. Before that, the scheduler's own spreading applies.
*/}}
{{- define "weir.spread" -}}
{{- $affinity := deepCopy (default dict .Values.affinity) }}
{{- $constraints := list }}
{{- $terms := list }}
{{- range ternary list .Values.spread.topologyKeys (eq .Values.mode "single") }}
  {{- $peers := dict "topologyKey" . "labelSelector" (dict "matchLabels" (include "weir.selector" $ | fromYaml)) }}
  {{- if eq $.Values.mode "deployment" }}{{ $_ := set $peers "matchLabelKeys" (list "pod-template-hash") }}{{ end }}
  {{- if eq $.Values.spread.whenUnsatisfiable "DoNotSchedule" }}
    {{- $constraints = append $constraints (merge $peers (dict "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule")) }}
  {{- else if semverCompare ">=1.31-0" $.Capabilities.KubeVersion.Version }}
    {{- $terms = append $terms (dict "weight" 100 "podAffinityTerm" $peers) }}
  {{- end }}
{{- end }}
{{- with $terms }}
  {{- $preferred := "preferredDuringSchedulingIgnoredDuringExecution" }}
  {{- $anti := default dict $affinity.podAntiAffinity }}
  {{- $_ := set $affinity "podAntiAffinity" (set $anti $preferred (concat (default list (get $anti $preferred)) .)) }}
{{- end }}
{{- with $affinity }}
affinity: {{ toJson . }}
{{- end }}
{{- with $constraints }}
topologySpreadConstraints: {{ toJson . }}
{{- end }}
{{- end }}
