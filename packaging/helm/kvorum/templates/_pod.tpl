{{/* A member's pod. It does not depend on the number of members, so that scaling restarts nobody. */}}
{{- define "kvorum.pod" -}}
{{- $name := include "kvorum.name" . }}
{{- $domain := "$(CHART_MEMBERS_DOMAIN)" }}
{{- /* Seven variables name the pods. With fewer members, names repeat, and --join ignores the repetitions. */}}
{{- $join := list }}
{{- range until 7 }}
  {{- $join = append $join (printf "https://$(CHART_POD_%d).%s:2380" . $domain) }}
{{- end }}
{{- $scheme := include "kvorum.scheme" . }}
{{- $grace := int .Values.terminationGracePeriodSeconds -}}
metadata:
  {{- /* Each step of a CA rotation restarts the pods, which then read the secrets at once. */}}
  {{- $own := empty .Values.tls.authorities | ternary dict (dict "kvorum/authorities" (join "," .Values.tls.authorities)) }}
  {{- include "kvorum.podMetadata" (list . "kvorum.selector" dict $own) | nindent 2 }}
spec:
  serviceAccountName: {{ $name }}
  terminationGracePeriodSeconds: {{ $grace }}
  {{- include "kvorum.placement" . | nindent 2 }}
  {{- $affinity := deepCopy .Values.affinity }}
  {{- if .Values.oneMemberPerNode }}
    {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "kvorum.selector" . | fromYaml)) }}
    {{- $rule := "requiredDuringSchedulingIgnoredDuringExecution" }}
    {{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict $rule (append (dig "podAntiAffinity" $rule list $affinity) $apart))) }}
  {{- end }}
  affinity: {{ toJson $affinity }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway  # or nodes without a zone would get no member
      labelSelector:
        matchLabels: {{ include "kvorum.selector" . }}
  containers:
    - name: kvorum
      {{- include "kvorum.container" . | nindent 6 }}
      command: [kvorum]
      args:
        - --name=$(POD)
        - --data-dir=/var/lib/kvorum/data
        - --quota-backend-bytes={{ .Values.quota }}
        {{- $resources := .Values.resources | default dict }}
        {{- $request := get ($resources.requests | default dict) "memory" }}
        {{- $isChosen := or (get ($resources.limits | default dict) "memory") .Values.extraEnvFrom (toJson .Values.extraEnv | contains "MEMORY_BUDGET") }}
        {{- if and $request (not $isChosen) (include "kvorum.budgetsRequest" .) }}
        - --memory-budget-bytes={{ divf (toJson $request | include "kvorum.bytes") 2 | int64 | max 33554432 }}
        {{- end }}
        - --join={{ join "," $join }}
        - --voters=$(VOTERS)
        - --promote-after=2s
        - --replace-after=1m
        - --enable-v2=false
        - --listen-metrics-urls=http://0.0.0.0:2381
        - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
        - --advertise-client-urls={{ $scheme }}://$(POD).{{ $domain }}:2379
        - --listen-peer-urls=https://0.0.0.0:2380
        - --initial-advertise-peer-urls=https://$(POD).{{ $domain }}:2380
        - --peer-cert-file=/peer-tls/tls.crt
        - --peer-key-file=/peer-tls/tls.key
        - --peer-trusted-ca-file=/peer-tls/ca.crt
        # A member is known by this name in its certificate, because the address of a pod changes.
        - --peer-cert-allowed-hostname={{ $domain }}
        - --peer-skip-client-san-verification
        {{- if .Values.tls.clients }}
        - --cert-file=/tls/tls.crt
        - --key-file=/tls/tls.key
        {{- end }}
        {{- if .Values.auth.enabled }}
        - --root-password-file=/root-password/password
        {{- end }}
        {{- if .Values.archive.keySecret }}
        - --archive-key-file=/archive-keys/keys
        {{- end }}
        {{- $to := kindIs "string" .Values.restore.to | ternary .Values.restore.to (int64 .Values.restore.to | toString) }}
        {{- range $flag, $value := dict "archive" .Values.archive.url "archive-keep" .Values.archive.keep "restore-from" .Values.restore.from "restore-cluster" .Values.restore.cluster "restore-to" $to }}
        {{- if $value }}
        - {{ printf "--%s=%s" $flag $value | quote }}
        {{- end }}
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ quote . }}
        {{- end }}
      env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        {{- include "kvorum.domainVariables" . | nindent 8 }}
        {{- range until 7 }}
        - {name: CHART_POD_{{ . }}, valueFrom: {secretKeyRef: {name: {{ $name }}-members, key: pod-{{ . }}}}}
        {{- end }}
        - {name: VOTERS, valueFrom: {secretKeyRef: {name: {{ $name }}-members, key: voters}}}
        # For `kubectl exec … kvorumctl`.
        - {name: ETCDCTL_ENDPOINTS, value: "{{ $scheme }}://localhost:2379"}
        {{- if .Values.tls.clients }}
        - {name: ETCDCTL_CACERT, value: /tls/ca.crt}
        {{- end }}
        {{- if .Values.auth.enabled }}
        - {name: ETCDCTL_USER, value: root}
        - {name: ETCDCTL_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "kvorum.rootSecret" . }}, key: password}}}
        {{- end }}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      envFrom:
        {{- if include "kvorum.foundsOnce" . }}
        - configMapRef: {name: {{ $name }}-founded, optional: true}  # an upgrade may take it away
        {{- end }}
        {{- with .Values.archive.credentialsSecret }}
        - secretRef: {name: {{ . }}}
        {{- end }}
        {{- range .Values.extraEnvFrom }}
        - {{ toJson . }}
        {{- end }}
      ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
      startupProbe:  # a start reads the log, and may have to convert the database
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 8
        failureThreshold: 1800
      readinessProbe:
        httpGet: {path: /readyz, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 8
      livenessProbe:
        httpGet: {path: /livez, port: metrics}
        timeoutSeconds: 8
        failureThreshold: 6
        terminationGracePeriodSeconds: 30
      # The controller deletes the last pod whatever the state of the others is, and does not know of a drain.
      lifecycle:
        preStop:
          exec:
            command: [kvorumctl, pod, await-stop, {{ include "kvorum.members" . }}., --within={{ sub $grace 30 }}s]
      {{- /* Kubernetes rejects the default request beside a lower limit. */}}
      {{- $limit := get ($resources.limits | default dict) "memory" }}
      {{- if and $limit (eq (toString $request) "512Mi") (lt (toJson $limit | include "kvorum.bytes" | float64) 536870912.0) }}
      {{- $resources = merge (dict "requests" (dict "memory" $limit)) $resources }}
      {{- end }}
      resources: {{ toJson $resources }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/kvorum}
        - {name: tls, mountPath: /tls, readOnly: true}
        - {name: peer-tls, mountPath: /peer-tls, readOnly: true}
        {{- if .Values.auth.enabled }}
        - {name: root-password, mountPath: /root-password, readOnly: true}
        {{- end }}
        {{- if .Values.archive.keySecret }}
        - {name: archive-keys, mountPath: /archive-keys, readOnly: true}
        {{- end }}
        {{- if .Values.archive.volume }}
        - {name: archive, mountPath: /archive}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - {name: tls, secret: {secretName: {{ include "kvorum.serverSecret" . }}}}
    - {name: peer-tls, secret: {secretName: {{ include "kvorum.peerSecret" . }}}}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
    {{- if .Values.auth.enabled }}
    - {name: root-password, secret: {secretName: {{ include "kvorum.rootSecret" . }}}}
    {{- end }}
    {{- with .Values.archive.keySecret }}
    - {name: archive-keys, secret: {secretName: {{ . }}}}
    {{- end }}
    {{- with .Values.archive.volume }}
    - {{ merge (dict "name" "archive") . | toJson }}
    {{- end }}
{{- end }}

{{/* Takes the root, the name of a selector's template, and labels and annotations of the pod's own. */}}
{{- define "kvorum.podMetadata" -}}
{{- $root := first . -}}
labels: {{ merge (include (index . 1) $root | fromYaml) (index . 2) $root.Values.podLabels $root.Values.commonLabels | toJson }}
annotations: {{ merge (last . | deepCopy) $root.Values.podAnnotations $root.Values.commonAnnotations | toJson }}
{{- end }}

{{/* OpenShift assigns the IDs from the namespace's range, and rejects the chart's default. */}}
{{- define "kvorum.podSecurityContext" -}}
{{- $mode := toString .Values.openShift }}
{{- $is_openshift := or (eq $mode "true") (and (eq $mode "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}
{{- $context := dict }}
{{- range $key, $value := .Values.podSecurityContext }}
  {{- $is_default_id := and (has $key (list "runAsUser" "runAsGroup" "fsGroup")) (eq (int $value) 65532) }}
  {{- if not (or (kindIs "invalid" $value) (and $is_openshift $is_default_id)) }}
    {{- $_ := set $context $key $value }}
  {{- end }}
{{- end }}
{{- toJson $context }}
{{- end }}

{{/* What the pods of members and jobs have in common. */}}
{{- define "kvorum.placement" -}}
{{- $pull_secrets := list }}
{{- range concat (.Values.global.imagePullSecrets | default list) (.Values.imagePullSecrets | default list) }}
  {{- $pull_secrets = append $pull_secrets (kindIs "string" . | ternary (dict "name" .) .) }}
{{- end -}}
enableServiceLinks: false  # a service called etcd would set variables that begin with ETCD_
securityContext: {{ include "kvorum.podSecurityContext" . }}
imagePullSecrets: {{ uniq $pull_secrets | toJson }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ quote .Values.priorityClassName }}
{{- end }}

{{- define "kvorum.container" -}}
image: {{ include "kvorum.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
