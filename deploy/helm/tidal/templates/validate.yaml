{{- /* The rules that concern several values. values.schema.json has the others. */ -}}
{{- $name := include "tidal.name" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $name) }}
{{- fail (printf "the name %q must begin with a letter and have at most 40 letters, digits and hyphens; set fullnameOverride" $name) }}
{{- end }}
{{- if not (kindIs "string" (printf "name: %s" $name | fromYaml).name) }}
{{- fail (printf "the name %q is not a string in YAML; set fullnameOverride to another" $name) }}
{{- end }}
{{- /* The API server refuses such a change, but only after the first hook has prepared a shrink. Without a cluster, lookup finds nothing. */}}
{{- range $set := $.Values.nonVoters.enabled | ternary (list $name (printf "%s-non-voter" $name)) (list $name) }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace $set }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- $has := list (include "tidal.quantity" $claim.resources.requests.storage) ($claim.storageClassName | default "") }}
{{- if not (deepEqual $has (list (include "tidal.quantity" $.Values.storage.size) $.Values.storage.className)) }}
{{- fail (printf "storage.size is %s and storage.className is %q, but the StatefulSet %s has %s and %q, and cannot change them; see \"Resize volumes\" in docs/operate/kubernetes.md" $.Values.storage.size $.Values.storage.className $set $claim.resources.requests.storage (last $has)) }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values }}
{{- if hasKey (.podLabels | default dict) "app.kubernetes.io/name" }}
{{- fail "podLabels has app.kubernetes.io/name, by which the chart selects its pods; use another label" }}
{{- end }}
{{- if hasKey (.podAnnotations | default dict) "tidal/config" }}
{{- fail "podAnnotations has tidal/config, in which the chart keeps tidal.yaml; put settings into config" }}
{{- end }}
{{- range $key, $rate := ((.config).auth).rates }}
{{- if ne (float64 $rate) (floor $rate) }}
{{- fail (printf "config.auth.rates.%s is %v; expected a whole number of requests per second" $key $rate) }}
{{- end }}
{{- end }}
{{- /* The API server may notice this only when it creates a pod, and by then the StatefulSet has deleted the old one. */}}
{{- range $path, $resources := dict "resources" .resources "backup.resources" .backup.resources }}
{{- $resources = include "tidal.resources" $resources | fromYaml }}
{{- $limits := $resources.limits | default dict }}
{{- range $kind, $request := $resources.requests }}
{{- $limit := get $limits $kind }}
{{- if and (hasKey $limits $kind) (gt (include "tidal.quantity" $request | float64) (include "tidal.quantity" $limit | float64)) }}
{{- fail (printf "%s.requests.%s is %v, but must be at most its limit, which is %v" $path $kind $request $limit) }}
{{- end }}
{{- end }}
{{- end }}
{{- if lt (int .replicas) (int .initialMembers) }}
{{- fail (printf "replicas is %v, but must be at least initialMembers, which is %v" .replicas .initialMembers) }}
{{- end }}
{{- if and (not .tls.enabled) (or .tls.certManager.enabled .tls.secretName .tls.clientSecretName) }}
{{- fail "tls.certManager, tls.secretName and tls.clientSecretName have no effect unless tls.enabled is true" }}
{{- end }}
{{- $saves := or .backup.cron.enabled .backup.follower.enabled }}
{{- if and $saves (not .backup.store) }}
{{- fail "backup.store is empty, but backup.cron and backup.follower need a bucket, such as s3://backups/orders" }}
{{- end }}
{{- if and $saves (eq (include "tidal.backupAgents" $) "0") }}
{{- fail "backup.agents is 0, but backup.cron and backup.follower need an agent" }}
{{- end }}
{{- with .backup.cron.every }}
{{- $hours := mul (trimAll "hd" . | int) (hasSuffix "d" . | ternary 24 1) }}
{{- if gt $hours (mul 366 24) }}
{{- fail (printf "backup.cron.every is %s, but must be at most 366d" .) }}
{{- end }}
{{- end }}
{{- if and .restore.from $.Release.IsInstall }}
{{- range $set, $replicas := dict $name .replicas (printf "%s-non-voter" $name) (ternary .nonVoters.replicas 0 .nonVoters.enabled) }}
{{- range until (int $replicas) }}
{{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $set .) }}
{{- fail (printf "the volume %s exists, and a member with data ignores restore.from; install the release under another name, or delete its old volumes" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .restore.from .tls.certManager.enabled }}
{{- $secret := include "tidal.tlsSecret" $ }}
{{- $certificate := lookup "v1" "Secret" $.Release.Namespace $secret | dig "metadata" "annotations" "cert-manager.io/certificate-name" $name }}
{{- if ne $certificate $name }}
{{- fail (printf "the Secret %s belongs to the Certificate %s, and this release would overwrite it; set another tls.secretName" $secret $certificate) }}
{{- end }}
{{- end }}
{{- end }}
