{{- if include "tidal.backupAgents" . | int -}}
{{- $name := include "tidal.name" . -}}
{{- $scheme := include "tidal.scheme" . -}}
{{- $backup := .Values.backup -}}
{{- $declares := or $backup.cron.enabled $backup.follower.enabled -}}
{{- $optional := ternary "" ", optional: true" $declares -}}
{{- $key := ternary "backup.key" $backup.cron.key $backup.follower.enabled -}}
# The backup agents carry out the cluster's backup policies, and are idle while it has none. They need {{ $key }} in the
# Secret with the keys, and a Secret with the bucket's credentials, which can also set AWS_REGION and AWS_ENDPOINT_URL:
#   kubectl create secret generic {{ include "tidal.backupSecret" . }} --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-backup
spec:
  replicas: {{ include "tidal.backupAgents" . }}   # a standby takes over long before Kubernetes replaces the pod of a failed node
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 1}
  minReadySeconds: 10   # a crash-looping agent never replaces the last working one
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}-backup}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name }}-backup}
    spec:
      {{- include "tidal.pod" . | nindent 6 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      tolerations:   # An agent has no volume, so it need not wait the default five minutes for its node to return.
        {{- with .Values.tolerations }}{{ toYaml . | nindent 8 }}{{ end }}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
      topologySpreadConstraints:
        {{- range $topology, $isRequired := dict "kubernetes.io/hostname" (eq .Values.spread "required") "topology.kubernetes.io/zone" false }}
        - topologyKey: {{ $topology }}
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $isRequired }}
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]   # the pods that a rollout is replacing do not count
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name }}-backup}
        {{- end }}
      containers:
        - name: agent
          image: {{ include "tidal.image" . }}
          command:
            - /usr/bin/tidalctl
            - backup
            - agent
            - --name={{ $name }}-backup
            - --buckets-only
            - --secret-dir=/run/tidal/bucket
            {{- if $declares }}
            {{- include "tidal.backupPolicy" $backup | nindent 12 }}
            {{- else }}
            - --no-store   # "tidalctl backup enable" turns backups on
            {{- end }}
          envFrom:
            - secretRef: {name: {{ include "tidal.backupSecret" . | quote }}{{ $optional }}}
          env:   # The second endpoint still responds without a majority.
            {{- include "tidal.ctlEnv" (dict "root" . "key" "backup.key" "endpoints" (printf "%s://%s:9500,%s://%s-reads:9500" $scheme $name $scheme $name)) | nindent 12 }}
            {{- if $backup.caSecret }}{{ include "tidal.bucketCAEnv" . | nindent 12 }}{{ end }}
          resources: {{- include "tidal.resources" $backup.resources | nindent 12 }}
          {{- include "tidal.containerSecurity" . | nindent 10 }}
          volumeMounts:
            {{- include "tidal.secretMounts" . | nindent 12 }}
            - {name: bucket, mountPath: /run/tidal/bucket}
            {{- if $backup.caSecret }}{{ include "tidal.bucketCAMount" . | nindent 12 }}{{ end }}
      volumes:
        {{- include "tidal.ctlVolumes" (dict "root" . "key" $key "path" "backup.key" "optional" (not $declares)) | nindent 8 }}
        - name: bucket   # Unlike the environment, a volume shows when the Secret is created or changed.
          secret: {secretName: {{ include "tidal.backupSecret" . | quote }}, defaultMode: 0440{{ $optional }}}
        {{- if $backup.caSecret }}{{ include "tidal.bucketCAVolume" . | nindent 8 }}{{ end }}
{{- end }}
