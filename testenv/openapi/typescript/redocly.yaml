extends:
  - recommended-strict # every warning is an error
telemetry: "off"
rules:
  # All errors are the one response "default". With a response 4XX beside it, generators would move client errors into another
  # field, and programs that check the existing one would overlook them.
  operation-4xx-response: "off"
