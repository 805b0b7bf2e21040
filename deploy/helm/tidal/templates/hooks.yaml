{{- /*
The steps around a change, for Helm, Flux and Argo CD. Argo CD runs the hook of an upgrade before the first installation too,
so that hook starts without its Secrets, and does nothing unless a member has an address. If Helm sees a ready member, a
stale answer from DNS must not skip that hook. A rollback is the way out of a broken rollout, so its first hook does not wait for health.

The hook before an upgrade connects as the running members demand, which need not be as the new values say.

Every hook runs the image of the revision that Helm is moving to. So the first one can tell whether that image can read the
data, and the last one whether all members run it, which finalizes an upgrade.
*/ -}}
{{- if include "tidal.hasHooks" . }}
{{- $name := include "tidal.name" . }}
{{- $access := include "tidal.runningAccess" . | fromJson | merge (pick .Values "fullnameOverride") }}
{{- $running := dict "Release" .Release "Values" $access }}
{{- $ifResolves := printf "--if-resolves=%s-peers" $name }}
{{- $beforeUpgrade := list "--prepare" "--same-version" }}
{{- if not (include "tidal.isReady" .) }}{{ $beforeUpgrade = append $beforeUpgrade $ifResolves }}{{ end }}
{{- $after := include "tidal.holdsUpgrades" . | empty | ternary (list "--same-version") list }}
{{- range list
  (dict "job" "before-upgrade" "events" "pre-upgrade" "access" $running "flags" $beforeUpgrade)
  (dict "job" "before-rollback" "events" "pre-rollback" "flags" (list "--prepare" "--same-version" $ifResolves "--override=healthy"))
  (dict "job" "after" "events" "post-install,post-upgrade,post-rollback" "flags" $after) }}
{{- $root := .access | default $ }}
{{- $endpoints := list }}
{{- range until (int $.Values.initialMembers) }}
{{- $endpoints = append $endpoints (printf "%s://%s-%d.%s-peers:9500" (include "tidal.scheme" $root) $name . $name) }}
{{- end }}
---
{{ include "tidal.hook" (dict "root" $ "job" .job "events" .events) }}
spec:
  {{- include "tidal.hookRetries" $ | nindent 2 }}
  activeDeadlineSeconds: {{ add (include "tidal.seconds" $.Values.hooks.timeout) (include "tidal.seconds" (include "tidal.startTimeout" $)) }}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name }}-hook}
    spec:
      restartPolicy: Never
      {{- include "tidal.pod" $ | nindent 6 }}
      {{- with include "tidal.nodes" $.Values }}{{ trim . | nindent 6 }}{{ end }}
      containers:
        - name: scale
          image: {{ include "tidal.image" $ }}
          command:
            - /usr/bin/tidalctl
            - members
            - scale
            - {{ $name }}
            - --voters={{ $.Values.replicas }}
            - --non-voters={{ ternary $.Values.nonVoters.replicas 0 $.Values.nonVoters.enabled }}
            - --confirm={{ $name }}
            - --timeout={{ $.Values.hooks.timeout }}
            {{- range .flags }}
            - {{ . }}
            {{- end }}
          env:
            {{- include "tidal.ctlEnv" (dict "root" $root "key" "operator.key" "endpoints" (join "," $endpoints)) | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
          {{- include "tidal.containerSecurity" $ | nindent 10 }}
          volumeMounts:
            {{- include "tidal.secretMounts" $root | nindent 12 }}
      volumes:
        {{- include "tidal.ctlVolumes" (dict "root" $root "key" "operator.key" "path" "operator.key" "optional" true) | nindent 8 }}
{{- end }}
{{- end }}
