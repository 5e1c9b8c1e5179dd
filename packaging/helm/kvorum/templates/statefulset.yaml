{{- $name := include "kvorum.name" . }}
{{- $domain := include "kvorum.members" . }}
{{- $scheme := include "kvorum.scheme" . }}
{{- $members := int .Values.members }}

{{- $before := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) | int }}
{{- if le (mul $members 2) $before }}
  {{- fail (printf "going from %d to %d members would lose the majority" $before $members) }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
  {{- fail (printf "%s cannot be the name of a service: begin the release's name with a letter, and use no dot" $name) }}
{{- end }}
{{- if lt (include "kvorum.bytes" .Values.storage.size | float64) (include "kvorum.bytes" .Values.quota | mulf 2) }}
  {{- fail "storage.size must be at least twice the quota, and should be four times as large" }}
{{- end }}
{{- if and (or .Values.restore.to .Values.restore.cluster) (not .Values.restore.from) }}
  {{- fail "restore.to and restore.cluster need restore.from" }}
{{- end }}
{{- range list .Values.archive.url .Values.restore.from }}
  {{- if and (hasPrefix "/" .) (not $.Values.archive.volume) }}
    {{- fail (printf "%s needs archive.volume" .) }}
  {{- end }}
{{- end }}

{{- /* Only the first three are named, so that scaling restarts nobody. */}}
{{- $join := list }}
{{- range until (min $members 3 | int) }}
  {{- $join = append $join (printf "https://%s-%d.%s:2380" $name . $domain) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "kvorum.selector" . }}
spec:
  replicas: {{ $members }}
  serviceName: {{ $name }}-members
  podManagementPolicy: Parallel
  minReadySeconds: 3  # a member with a new volume has its vote by then
  selector:
    matchLabels: {{ include "kvorum.selector" . }}
  template:
    metadata:
      labels: {{ include "kvorum.selector" . }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false  # a service called etcd would set variables that begin with ETCD_
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      priorityClassName: {{ quote .Values.priorityClassName }}
      {{- if .Values.oneMemberPerNode }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "kvorum.selector" . }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway  # or nodes without a zone would get no member
          labelSelector:
            matchLabels: {{ include "kvorum.selector" . }}
      containers:
        - name: kvorum
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [kvorum]
          args:
            - --name=$(POD)
            - --data-dir=/var/lib/kvorum/data
            - --quota-backend-bytes={{ .Values.quota }}
            - --join={{ join "," $join }}
            - --voters={{ eq $members 1 | ternary 1 0 }}
            - --promote-after=2s
            - --replace-after=1m
            - --enable-v2=false
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --advertise-client-urls={{ $scheme }}://$(POD).{{ $domain }}:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --initial-advertise-peer-urls=https://$(POD).{{ $domain }}:2380
            - --peer-cert-file=/tls/tls.crt
            - --peer-key-file=/tls/tls.key
            - --peer-trusted-ca-file=/tls/ca.crt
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
            {{- range $flag, $value := dict "archive" .Values.archive.url "restore-from" .Values.restore.from "restore-cluster" .Values.restore.cluster "restore-to" $to }}
            {{- if $value }}
            - {{ printf "--%s=%s" $flag $value | quote }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # For `kubectl exec … kvorumctl`.
            - {name: ETCDCTL_ENDPOINTS, value: "{{ $scheme }}://localhost:2379"}
            {{- if .Values.tls.clients }}
            - {name: ETCDCTL_CACERT, value: /tls/ca.crt}
            {{- end }}
            {{- if .Values.auth.enabled }}
            - {name: ETCDCTL_USER, value: root}
            - {name: ETCDCTL_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "kvorum.rootSecret" . }}, key: password}}}
            {{- end }}
          {{- with .Values.archive.credentialsSecret }}
          envFrom:
            - secretRef: {name: {{ . }}}
          {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 8
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 8
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kvorum}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- if .Values.auth.enabled }}
            - {name: root-password, mountPath: /root-password, readOnly: true}
            {{- end }}
            {{- if .Values.archive.keySecret }}
            - {name: archive-keys, mountPath: /archive-keys, readOnly: true}
            {{- end }}
            {{- if .Values.archive.volume }}
            - {name: archive, mountPath: /archive}
            {{- end }}
      volumes:
        - {name: tls, secret: {secretName: {{ include "kvorum.tlsSecret" . }}}}
        {{- if .Values.auth.enabled }}
        - {name: root-password, secret: {secretName: {{ include "kvorum.rootSecret" . }}}}
        {{- end }}
        {{- with .Values.archive.keySecret }}
        - {name: archive-keys, secret: {secretName: {{ . }}}}
        {{- end }}
        {{- with .Values.archive.volume }}
        - {{ merge (dict "name" "archive") . | toJson }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
