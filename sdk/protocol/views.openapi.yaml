openapi: 3.1.0
info:
  title: Weir views
  version: "1"
  description: >-
    Reads the rows that a job has committed. docs/sql/views.md is the guide. Replies may gain fields.
servers:
  - url: http://127.0.0.1:8470
security: [{token: []}, {}]
paths:
  /api/v1/views:
    get:
      operationId: describeViews
      summary: List the views, without loading any
      responses:
        "200":
          description: The views of the job, and their state on this instance.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Views"}
        "401": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /api/v1/views/{view}/{key}:
    get:
      operationId: getRow
      summary: Get the row of a key
      parameters:
        - $ref: "#/components/parameters/view"
        - name: key
          in: path
          required: true
          description: >-
            A key of several columns has a path segment for each, which OpenAPI cannot express.
            getRows takes any key, also one that is null, empty or a dot.
          schema: {type: string}
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/min_checkpoint"
        - $ref: "#/components/parameters/epoch"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The row, or null.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/OneRow"}
        "400": {$ref: "#/components/responses/Refused"}
        "401": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "413": {$ref: "#/components/responses/Refused"}
        "501": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/NotNow"}
  /api/v1/views/{view}:
    parameters:
      - $ref: "#/components/parameters/view"
      - $ref: "#/components/parameters/after"
      - $ref: "#/components/parameters/min_checkpoint"
      - $ref: "#/components/parameters/epoch"
      - $ref: "#/components/parameters/timeout"
    post:
      operationId: getRows
      summary: Get the rows of several keys
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Keys"}
      responses:
        "200":
          description: A row or null for each key, in the order of the keys.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Rows"}
        "400": {$ref: "#/components/responses/Refused"}
        "401": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "413": {$ref: "#/components/responses/Refused"}
        "501": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/NotNow"}
    get:
      operationId: listRows
      summary: List rows, or follow their changes
      parameters:
        - name: filters
          in: query
          description: >-
            Each name is a column, alone or followed by .eq, .gt, .gte, .lt, .lte or .prefix.
            A column with the name of another parameter needs .eq.
          style: form
          explode: true
          schema: {type: object, maxProperties: 32, additionalProperties: {type: string}}
          example: {customer: ann, total.gte: "10"}
        - name: order
          in: query
          description: The direction within the key or the index that fits the filters best.
          schema: {type: string, enum: [asc, desc]}
        - name: limit
          in: query
          description: The most rows of a page, by default 100. A stream takes no limit.
          schema: {type: integer, minimum: 1, maximum: 1000}
        - name: page
          in: query
          description: The next of the previous page. The filters and the order must stay the same.
          schema: {type: string}
        - name: resume
          in: query
          description: For a stream, the id of the last checkpoint event that the client has applied.
          schema: {type: string}
        - name: Last-Event-ID
          in: header
          description: Replaces resume.
          schema: {type: string}
      responses:
        "200":
          description: A page, or a stream if the request accepts text/event-stream.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Page"}
            text/event-stream:
              schema:
                type: string
                description: >-
                  Server-sent events, whose data x-events describes. Collect reset and changes, and
                  apply them at checkpoint. Discard them if the connection ends first. The event refused
                  replaces the status 503, unless the request has the header Weir-Failover with the value 1.
              x-events:
                reset: {$ref: "#/components/schemas/Reset"}
                changes: {$ref: "#/components/schemas/Changes"}
                checkpoint: {$ref: "#/components/schemas/AsOf"}
                refused: {$ref: "#/components/schemas/Error"}
        "400": {$ref: "#/components/responses/Refused"}
        "401": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "413": {$ref: "#/components/responses/Refused"}
        "501": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/NotNow"}
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: http.read_token or http.token. Without http.token, a loopback connection needs neither.
  parameters:
    view:
      name: view
      in: path
      required: true
      description: The name of a view, or an alias.
      schema: {type: string}
    after:
      name: after
      in: query
      description: Waits for the effect of input records. Each is TOPIC:PARTITION:OFFSET, where a source may stand for its topic.
      schema: {type: array, maxItems: 256, items: {type: string, pattern: "^.+:[0-9]+:[0-9]+$"}}
    min_checkpoint:
      name: min_checkpoint
      in: query
      description: Waits for this checkpoint, or a later one.
      schema: {type: integer, format: int64, minimum: 0}
    epoch:
      name: epoch
      in: query
      description: The epoch of min_checkpoint. A checkpoint of another epoch is ignored.
      schema: {type: string}
    timeout:
      name: timeout
      in: query
      description: Limits the wait, also for a view that is loading. It is a duration such as 500ms, up to 1m.
      schema: {type: string, default: 10s}
  responses:
    Refused:
      description: The same request would fail again.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    NotNow:
      description: The request can be repeated, here or on another instance.
      headers:
        Retry-After:
          schema: {type: integer}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
  schemas:
    AsOf:
      type: object
      required: [checkpoint, epoch, age_ms]
      properties:
        checkpoint: {type: integer, format: int64, description: The committed checkpoint of all rows.}
        epoch: {type: string, description: "It changes if the job starts with a new ledger, and numbers its checkpoints again."}
        age_ms: {type: integer, format: int64, minimum: 0, description: "The age of the checkpoint, or the time for which an input of the view has been held up if that is longer."}
        incomplete: {type: string, description: Why the reply may lack an effect or a row.}
        behind: {type: boolean, description: Asks a client that sends the header Weir-Failover to go on with another instance.}
    Row:
      type: object
      description: The values by column. A number may have more digits than a 64-bit float holds.
      additionalProperties: true
    RowOrNull:
      oneOf: [{$ref: "#/components/schemas/Row"}, {type: "null"}]
    OneRow:
      allOf:
        - $ref: "#/components/schemas/AsOf"
        - type: object
          required: [row]
          properties:
            row: {$ref: "#/components/schemas/RowOrNull"}
    Rows:
      allOf:
        - $ref: "#/components/schemas/AsOf"
        - type: object
          required: [rows]
          properties:
            rows: {type: array, items: {$ref: "#/components/schemas/RowOrNull"}}
    Page:
      allOf:
        - $ref: "#/components/schemas/AsOf"
        - type: object
          required: [rows]
          properties:
            rows: {type: array, items: {$ref: "#/components/schemas/Row"}}
            next: {type: string, description: "Absent on the last page. Other pages can be short, or even empty."}
    Key:
      type: array
      description: A value for each column of the key. In a request, a string can stand for any type.
      minItems: 1
      items: {}
    Keys:
      type: object
      required: [keys]
      additionalProperties: false
      properties:
        keys:
          type: array
          maxItems: 1000
          items:
            oneOf: [{$ref: "#/components/schemas/Key"}, {type: [string, number, boolean, "null"]}]
    Reset:
      type: object
      description: The client must empty its copy. All matching rows follow.
      required: [reason]
      properties:
        reason: {type: string, enum: [start, expired, changed]}
    Changes:
      type: object
      required: [changes]
      properties:
        changes: {type: array, items: {$ref: "#/components/schemas/Change"}}
    Change:
      type: object
      description: The last change of a key wins. Its row is null if it was deleted, or has left the filters.
      required: [key, row]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        row: {$ref: "#/components/schemas/RowOrNull"}
    Views:
      type: object
      required: [views]
      properties:
        views: {type: array, items: {$ref: "#/components/schemas/View"}}
    View:
      type: object
      required: [name, aliases, topic, key, columns, indexes, state, loaded]
      properties:
        name: {type: string}
        aliases: {type: array, items: {type: string}}
        topic: {type: string}
        key: {type: array, items: {type: string}}
        columns: {type: array, items: {$ref: "#/components/schemas/Column"}}
        open: {type: boolean, description: True if rows may have other columns too.}
        indexes: {type: array, items: {type: array, items: {type: string}}}
        state: {type: string, enum: [idle, loading, ready, failed]}
        loaded: {type: number, minimum: 0, maximum: 1, description: The progress of the latest load.}
        checkpoint: {type: integer, format: int64}
        age_ms: {type: integer, format: int64, minimum: 0}
        error: {type: string, description: Why the view does not advance.}
        warning: {type: string, description: Why the view is incomplete.}
    Column:
      type: object
      required: [name, type]
      properties:
        name: {type: string}
        type: {type: string, description: "The SQL type, or empty if it is unknown."}
    Error:
      type: object
      required: [reason, error]
      properties:
        reason:
          type: string
          enum: [bad_request, unauthorized, only_local, unknown_view, too_large, unsupported, loading, timeout, unavailable, busy]
        error: {type: string, description: The cause and the fix.}
