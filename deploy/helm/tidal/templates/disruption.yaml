# Node drains evict one voter at a time, and none while another is down or cut off.
{{ include "tidal.budget" (dict "root" . "voters" true) }}
