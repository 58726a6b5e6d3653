openapi: 3.1.0
info:
  title: Weir call protocol
  version: "1"
  description: >-
    The endpoints that a service offers to Weir. The pipeline file chooses their paths.
    docs/reference/protocol.md describes the protocol, and call.proto has the same messages in Protobuf.
paths:
  /call:
    post:
      operationId: call
      summary: Process the events of several keys
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Call"}
          application/x-protobuf: {}
      responses:
        "200":
          description: The outcomes.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Reply"}
            application/x-protobuf: {}
        "408": {$ref: "#/components/responses/NotNow"}
        "415": {description: The service does not read Protobuf. Weir repeats the call in JSON.}
        "429": {$ref: "#/components/responses/NotNow"}
        "503": {$ref: "#/components/responses/NotNow"}
        "504": {$ref: "#/components/responses/NotNow"}
        default: {description: A failure. docs/reference/protocol.md tells what Weir does for each status.}
  /deliver:
    post:
      operationId: deliver
      summary: Receive committed records of a sink, one in each entry
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Call"}
      responses:
        2XX: {description: Acknowledges all records. The body is ignored.}
        "408": {$ref: "#/components/responses/NotNow"}
        "429": {$ref: "#/components/responses/NotNow"}
        "503": {$ref: "#/components/responses/NotNow"}
        "504": {$ref: "#/components/responses/NotNow"}
        default: {description: A failure. No record is acknowledged.}
components:
  responses:
    NotNow:
      description: Weir retries without limit, and blames no event.
      headers:
        Retry-After:
          description: Seconds or an HTTP date. Weir waits at most 5 minutes.
          schema: {type: string}
  schemas:
    Call:
      description: A service must ignore fields that it does not know.
      type: object
      required: [version, operator, keys]
      properties:
        version: {type: integer, const: 1}
        operator: {type: string, description: The name of the operator or the sink.}
        checkpoint: {type: integer, description: "In a delivery, the min_checkpoint for a read that reflects it."}
        now: {$ref: "#/components/schemas/Time", description: Weir's wall clock. Present exactly if timers run on it.}
        raw: {type: boolean, description: The values of the events are raw bytes in base64.}
        retry: {type: boolean, description: The outcomes may have retry.}
        keys: {type: array, items: {$ref: "#/components/schemas/Entry"}}
    Entry:
      type: object
      required: [key, state, events]
      properties:
        key: {type: [string, "null"], description: "null for a record without a key, and beside key_base64."}
        key_base64: {type: string, contentEncoding: base64, description: A key that is not UTF-8.}
        state: {description: Any JSON. null if the key has no state.}
        events: {type: array, minItems: 1, items: {$ref: "#/components/schemas/Event"}}
    Event:
      type: object
      required: [time]
      oneOf: [{required: [value]}, {required: [timer]}]
      properties:
        id: {type: string, description: "An idempotency key, such as orders/2/41."}
        time: {$ref: "#/components/schemas/Time"}
        due: {$ref: "#/components/schemas/Time", description: "The clock of the timers, if it runs on event time and is after time."}
        value: {description: Any JSON. null is a tombstone.}
        tries: {type: integer, minimum: 1, description: How often a reply has postponed the event.}
        timer: {type: string, description: The name of a due timer.}
        headers: {type: object, additionalProperties: {type: string}}
        headers_base64:
          description: The headers whose values are not UTF-8.
          type: object
          additionalProperties: {type: string, contentEncoding: base64}
    Reply:
      type: object
      required: [keys]
      additionalProperties: false
      properties:
        keys:
          description: One for each entry of the call, in the same order.
          type: array
          items: {$ref: "#/components/schemas/Outcome"}
        accept: {type: [string, "null"], description: "In the reply to the call with no keys, protobuf switches the encoding."}
        partial: {type: [boolean, "null"], description: "In the reply to the call with no keys, true promises handled."}
    Outcome:
      type: object
      additionalProperties: false
      properties:
        state: {description: "Any JSON. Absent keeps the state, and null deletes it."}
        emit: {type: [array, "null"], items: {$ref: "#/components/schemas/Result"}}
        timers:
          description: Epoch milliseconds by name. null cancels a timer.
          type: [object, "null"]
          additionalProperties: {type: [integer, "null"], format: int64}
        reject: {type: [array, "null"], items: {$ref: "#/components/schemas/Rejection"}}
        handled: {type: [integer, "null"], minimum: 1, description: The number of the entry's first events that the outcome covers.}
        retry:
          description: Postpones an event, and the later events of its key. The outcome covers the events before it.
          type: [object, "null"]
          required: [of]
          additionalProperties: false
          properties:
            of: {type: integer, minimum: 0, description: The index of the postponed event.}
            error: {type: [string, "null"]}
    Result:
      type: object
      required: [value]
      additionalProperties: false
      properties:
        value: {description: Any JSON. null is a tombstone.}
        key: {type: [string, "null"], description: The default is the key of the event.}
        key_base64: {type: [string, "null"], contentEncoding: base64, description: Any bytes in place of key.}
        headers: {type: [object, "null"], additionalProperties: {type: string}}
        to: {type: [string, "null"], description: A branch.}
        of:
          description: The index of the event whose time and origin the result inherits. The default is the last handled event.
          type: [integer, "null"]
          minimum: 0
    Rejection:
      type: object
      required: [of]
      additionalProperties: false
      properties:
        of: {type: integer, minimum: 0, description: The index of the event that goes to on_error.}
        error: {type: [string, "null"]}
        unexpected: {type: [boolean, "null"], description: "The handler has failed, instead of refusing the event on purpose."}
    Time: {type: integer, format: int64, description: Epoch milliseconds.}
