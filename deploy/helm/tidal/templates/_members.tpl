{{/* The resources of a set of members. Each takes a dict with root and the boolean voters. */}}

{{- define "tidal.setName" }}{{ include "tidal.name" .root }}{{ if not .voters }}-non-voter{{ end }}{{ end }}

{{- define "tidal.peersService" -}}
{{- $set := include "tidal.setName" . -}}
# A headless Service that gives each member a DNS name, such as {{ $set }}-0.{{ $set }}-peers.
apiVersion: v1
kind: Service
metadata:
  name: {{ $set }}-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # members become ready only after they have found each other
  selector: {app.kubernetes.io/name: {{ $set }}}
  ports:
    - {name: http, port: 9500, targetPort: http}
    - {name: grpc, port: 9600, targetPort: grpc}
{{- end }}

{{- define "tidal.budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "tidal.setName" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ include "tidal.setName" . }}}
{{- end }}

{{/* The selector, serviceName, podManagementPolicy and volumeClaimTemplates of an installed StatefulSet cannot change. */}}
{{- define "tidal.statefulSet" -}}
{{- $values := .root.Values }}
{{- $name := include "tidal.name" .root }}
{{- $set := include "tidal.setName" . }}
{{- $scheme := include "tidal.scheme" .root }}
{{- $quorumWait := ternary (include "tidal.seconds" (include "tidal.quorumWait" .root) | int) 0 .voters }}
{{- $restores := and .voters $values.restore.from -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set }}
spec:
  replicas: {{ ternary $values.replicas $values.nonVoters.replicas .voters }}   # docs/operate/kubernetes.md explains how to scale down
  serviceName: {{ $set }}-peers
  podManagementPolicy: Parallel   # a member cannot become ready until its peers are running
  minReadySeconds: 5
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $set }}}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $set }}
        {{- with $values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        {{- with include "tidal.configAnnotation" .root }}{{ nindent 8 . }}{{ end }}
        {{- if and $restores (not (hasKey ($values.podAnnotations | default dict) "kubectl.kubernetes.io/default-container")) }}
        kubectl.kubernetes.io/default-container: tidald
        {{- end }}
        {{- merge (dict) ($values.podAnnotations | default dict) (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9090") | toYaml | nindent 8 }}
    spec:
      {{- include "tidal.pod" .root | nindent 6 }}
      {{- with include "tidal.nodes" (ternary $values $values.nonVoters .voters) }}{{ trim . | nindent 6 }}{{ end }}
      terminationGracePeriodSeconds: {{ include "tidal.seconds" (include "tidal.drain" .root) | add 40 $quorumWait }}
      {{- if $values.tls.enabled }}
      hostAliases:   # resolves a name in the certificate while DNS still returns this pod's previous address
        - {ip: 127.0.0.1, hostnames: [localhost.{{ $set }}-peers]}
      {{- end }}
      {{- $affinity := (ternary $values $values.nonVoters .voters).affinity }}
      {{- if $affinity }}
      affinity: {{- toYaml $affinity | nindent 8 }}
      {{- else if not .voters }}
      affinity:
        podAntiAffinity:   # reads should not compete with a voter for its node
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: {{ $name }}}
      {{- end }}
      topologySpreadConstraints:   # two members on one node would fail together
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          {{- if and .voters (eq $values.spread "required") }}
          # To try it on a cluster with one node: ScheduleAnyway, without minDomains.
          whenUnsatisfiable: DoNotSchedule
          minDomains: 3   # if one of three nodes is gone, its member waits for a new node instead of sharing one
          {{- else }}
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $set }}}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ $set }}}
      {{- if $restores }}
      initContainers:
        {{- include "tidal.restoreContainer" .root | nindent 8 }}
      {{- end }}
      containers:
        - name: tidald
          image: {{ include "tidal.image" .root }}
          args:
            - serve
            - --config=/etc/tidal/tidal.yaml
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/tidal
            {{- if not .voters }}
            - --non-voter
            {{- end }}
            # The remaining flags are for a member with an empty volume. The second seed finds an existing cluster even without a quorum.
            - --seed={{ $scheme }}://{{ $name }}:9500
            - --seed={{ $scheme }}://{{ $name }}-reads:9500
            - --rejoin   # the replica count decides the membership, even if a member with this name was removed
            - --advertise-grpc=$(POD_NAME).{{ $set }}-peers:9600
            - --advertise-http=$(POD_NAME).{{ $set }}-peers:9500
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- $limit := $values.resources.limits.memory }}
            {{- $mebibytes := mul (regexFind "^[0-9]+" $limit | atoi) (hasSuffix "Gi" $limit | ternary 1024 1) }}
            {{- $names := list }}
            {{- range $values.env }}{{ $names = append $names .name }}{{ end }}
            {{- if not (has "GOMEMLIMIT" $names) }}
            - {name: GOMEMLIMIT, value: {{ div (mul $mebibytes 9) 10 }}MiB}   # 90% of the memory limit below
            {{- end }}
            # The ConfigMap {{ include "tidal.marker" .root }} appears once the cluster exists; see docs/reference/chart.md.
            - {name: TIDAL_MARKER_FILE, value: /run/tidal/marker/name}
            {{- if not (has "TIDAL_HOLD_UPGRADE" $names) }}
            - name: TIDAL_HOLD_UPGRADE
              valueFrom: {configMapKeyRef: {name: {{ include "tidal.marker" .root }}, key: hold-upgrade, optional: true}}
            {{- end }}
            # For kubectl exec {{ $set }}-0 -- tidalctl status
            {{- $secure := printf "https://$(POD_NAME).%s-peers:9500,https://localhost.%s-peers:9500" $set $set }}
            {{- $self := ternary $secure "http://127.0.0.1:9500" $values.tls.enabled }}
            {{- include "tidal.ctlEnv" (dict "root" .root "key" "operator.key" "endpoints" $self) | nindent 12 }}
            {{- with $values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: http, containerPort: 9500}
            - {name: grpc, containerPort: 9600}
            - {name: metrics, containerPort: 9090}
          {{- if $quorumWait }}
          lifecycle:
            # The disruption budget does not apply to rollouts, so a voter keeps running until the cluster can spare it.
            preStop:
              exec:
                command:
                  - /usr/bin/tidalctl
                  - members
                  - drain
                  - --on-shutdown
                  - --if-resolves={{ $set }}-peers   # the Service is gone after an uninstall
                  - --timeout={{ include "tidal.quorumWait" .root }}
                  - --for=1m
                  - --reason=its pod is terminating
                  - --yes
          {{- end }}
          # The probes use the metrics port, which is plain HTTP even if the API uses TLS, because the kubelet has no client certificate.
          {{- if .voters }}
          readinessProbe:   # a voter that cannot serve writes leaves the Service, and uses up the disruption budget
            httpGet: {path: /readyz/writes, port: metrics}
          {{- else }}
          readinessProbe:   # a non-voter is there for reads, which need no majority
            httpGet: {path: /readyz, port: metrics}
          {{- end }}
            periodSeconds: 2
            failureThreshold: 2   # the member itself waits out an election
          startupProbe:    # a member that restores a backup, or verifies its data, does not respond until it has finished, so allow three hours
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 1080
          livenessProbe:   # lenient, because a member that is opening a lot of data or is short of CPU is slow rather than dead
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          resources: {{- merge (include "tidal.resources" $values.resources | fromYaml) (dict "requests" (dict "memory" $limit)) | toYaml | nindent 12 }}
          {{- include "tidal.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tidal}
            - {name: config, mountPath: /etc/tidal}
            - {name: marker, mountPath: /run/tidal/marker}
            - {name: tmp, mountPath: /tmp}
            {{- include "tidal.secretMounts" .root | nindent 12 }}
            {{- with $values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "tidal.configVolume" .root | nindent 8 }}
        - name: marker
          configMap: {name: {{ include "tidal.marker" .root }}, optional: true}
        - name: tmp   # for tidalctl, which restores a collection there
          emptyDir: {}
        - name: keys
          secret: {secretName: {{ include "tidal.keysSecret" .root | quote }}, defaultMode: 0440}
        {{- if $values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "tidal.tlsSecret" .root | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with $values.tls.clientSecretName }}
        - name: client
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- if $restores }}{{ include "tidal.restoreVolumes" .root | nindent 8 }}{{ end }}
        {{- with $values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "tidal.claim" .root | nindent 8 }}
{{- end }}

{{/* The claim for the data of one member. The argument is the root. */}}
{{- define "tidal.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end }}
