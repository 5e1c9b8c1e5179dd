{{- include "kvorum.defaults" . }}
{{- /* A job creates the secrets in the cluster (src/cmd/chart/secrets.cc). They are therefore in no rendered output
       and no revision, and outlast the release, like the volumes. The job is not a hook, because a hook that cannot start
       would block the upgrade that corrects the mistake. */}}
{{- define "kvorum.secretsJob" -}}
backoffLimit: 6
podFailurePolicy:  # status 3: a person has to act
  rules:
    - {action: FailJob, onExitCodes: {containerName: kvorumctl, operator: In, values: [3]}}
template:
  {{- include "kvorum.jobPod" . | nindent 2 }}
{{- end }}

{{- $name := include "kvorum.name" . }}
{{- $tls := .Values.tls }}
{{- $flags := list }}
{{- $read := list }}
{{- $written := list }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
  {{- $flags = append $flags "--root-password" }}
  {{- $read = append $read (print $name "-root") }}
{{- end }}
{{- if not $tls.existingSecret }}
  {{- $members := list "$(CHART_MEMBERS_DOMAIN)" "*.$(CHART_MEMBERS_DOMAIN)" }}
  {{- $service := print $name ".$(CHART_NAMESPACE)" }}
  {{- $hosts := concat (list "localhost" "127.0.0.1") $members (list $name $service (print $service ".svc") (print $service ".svc." .Values.clusterDomain)) $tls.extraNames }}
  {{- $flags = concat $flags (list (print "--server-hosts=" (join "," $hosts)) (print "--days=" (int $tls.days)) (print "--authorities=" (join "," $tls.authorities))) }}
  {{- $written = list (print $name "-tls") (print $name "-server") }}
  {{- if not $tls.existingPeerSecret }}
    {{- $flags = append $flags (print "--peer-hosts=" (join "," $members)) }}
    {{- $written = append $written (print $name "-peer") }}
  {{- end }}
  {{- if not $tls.clients }}
    {{- $flags = append $flags "--plain-clients" }}
  {{- end }}
  {{- /* A Role has no patterns for names, and the values need not list the present CAs. */}}
  {{- range concat (until 10) $tls.authorities }}
    {{- $read = append $read (printf "%s-authority-%d" $name (int .)) | uniq }}
  {{- end }}
{{- end }}

{{- if $flags }}
{{- $account := print $name "-secrets" }}
{{- /* Argo CD may take any object with the release's labels for a leftover of the application. */}}
{{- $kept := dict "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" "argocd.argoproj.io/compare-options" "IgnoreExtraneous" }}
{{- $metadata := dict "labels" (merge (include "kvorum.selector" . | fromYaml) .Values.commonLabels) "annotations" (merge $kept .Values.commonAnnotations) }}
{{- $words := concat (list "make-secrets" $name "$(CHART_MEMBERS_DOMAIN)") $flags (list (print "--metadata=" (toJson $metadata))) }}
{{- $spec := include "kvorum.secretsJob" (dict "root" . "restart" "Never" "account" $account "words" $words) }}
{{ include "kvorum.job" (list . "secrets" $spec) }}
---
# Renews certificates and replaces lost secrets while the values stay the same.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "kvorum.cronJobName" . }}
  {{ include "kvorum.metadata" (list . dict) }}
spec:
  schedule: "{{ mod (print .Release.Namespace $name | adler32sum) 60 }} */6 * * *"
  concurrencyPolicy: Replace
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      {{- $spec | nindent 6 }}
---
{{- $secrets := dict "apiGroups" (list "") "resources" (list "secrets") }}
{{- $rules := list (merge (dict "verbs" (list "create")) $secrets) (merge (dict "verbs" (list "get") "resourceNames" $read) $secrets) }}
{{- if $written }}
  {{- $rules = append $rules (merge (dict "verbs" (list "get" "patch" "delete") "resourceNames" $written) $secrets) }}
  {{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" (include "kvorum.podNames" . | fromJsonArray) "verbs" (list "get")) }}
{{- end }}
{{ include "kvorum.jobAccount" (list . $account $rules) }}
{{- end }}
