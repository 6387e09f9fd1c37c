openapi: 3.0.3
info:
  title: VirtualLog HTTP gateway
  version: "1"
  description: The interface of `vlog serve`. See docs/develop/http.md for positions, retries and limits.
  license: {name: Apache-2.0}
servers:
  - url: http://127.0.0.1:7490
security:
  - token: []
  - {}
paths:
  /healthz:
    get:
      operationId: getHealth
      summary: Report whether the gateway can use its store. HEAD and OPTIONS do the same.
      security: []
      responses:
        "200":
          description: The store has answered within the last six seconds.
          content:
            application/json:
              schema:
                type: object
                required: [healthy]
                properties:
                  healthy: {type: boolean}
        default: {$ref: "#/components/responses/NotDone"}
  /metrics:
    get:
      operationId: getMetrics
      summary: Return the gateway's metrics.
      responses:
        "200":
          description: The text format of Prometheus.
          content:
            text/plain:
              schema: {type: string}
        default: {$ref: "#/components/responses/NotDone"}
  /v1/logs:
    get:
      operationId: listLogs
      summary: List the logs.
      responses:
        "200":
          description: The names of the logs.
          content:
            application/json:
              schema:
                type: object
                required: [logs]
                properties:
                  logs: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/NotDone"}
  /v1/logs/{name}:
    parameters:
      - $ref: "#/components/parameters/name"
    put:
      operationId: createLog
      summary: Create a log, unless it exists.
      responses:
        "200": {$ref: "#/components/responses/Tail"}
        "201": {$ref: "#/components/responses/Tail"}
        "504": {$ref: "#/components/responses/Unknown"}
        default: {$ref: "#/components/responses/NotDone"}
    delete:
      operationId: deleteLog
      summary: Permanently delete a log.
      responses:
        "204": {description: The log is deleted.}
        "504": {$ref: "#/components/responses/Unknown"}
        default: {$ref: "#/components/responses/NotDone"}
  /v1/logs/{name}/tail:
    parameters:
      - $ref: "#/components/parameters/name"
    get:
      operationId: getTail
      summary: Return the first unwritten LSN.
      responses:
        "200": {$ref: "#/components/responses/Tail"}
        default: {$ref: "#/components/responses/NotDone"}
  /v1/logs/{name}/records:
    parameters:
      - $ref: "#/components/parameters/name"
    get:
      operationId: readRecords
      summary: Read a range, up to the tail at most.
      parameters:
        - $ref: "#/components/parameters/from"
        - name: to
          in: query
          description: The first LSN or position that is not read.
          schema: {type: string}
      responses:
        "200":
          description: Each line is one Item.
          headers:
            Vlog-Position:
              description: The position after the last line.
              required: true
              schema: {$ref: "#/components/schemas/Position"}
          content:
            application/x-ndjson:
              schema: {type: string}
        default: {$ref: "#/components/responses/NotDone"}
    post:
      operationId: appendRecord
      summary: Append the unchanged body as one record, whatever its media type.
      parameters:
        - $ref: "#/components/parameters/at"
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        "200": {$ref: "#/components/responses/Appended"}
        "409": {$ref: "#/components/responses/Conflict"}
        "504": {$ref: "#/components/responses/Unknown"}
        default: {$ref: "#/components/responses/NotDone"}
  /v1/logs/{name}/batch:
    parameters:
      - $ref: "#/components/parameters/name"
    post:
      operationId: appendBatch
      summary: Append all records at consecutive LSNs, or none.
      parameters:
        - $ref: "#/components/parameters/at"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Batch"}
      responses:
        "200": {$ref: "#/components/responses/Appended"}
        "409": {$ref: "#/components/responses/Conflict"}
        "504": {$ref: "#/components/responses/Unknown"}
        default: {$ref: "#/components/responses/NotDone"}
  /v1/logs/{name}/events:
    parameters:
      - $ref: "#/components/parameters/name"
    get:
      operationId: followLog
      summary: Follow the log as server-sent events.
      parameters:
        - $ref: "#/components/parameters/from"
        - name: start_event
          in: query
          description: Begin with an event of the type `start`, whose data has the field `position`.
          schema: {type: boolean, default: false}
        - name: Last-Event-ID
          in: header
          description: Where to resume. It takes precedence over `from`.
          schema: {$ref: "#/components/schemas/Position"}
      responses:
        "200":
          description: >-
            An event's data is one Item, and its ID is the position after that. An event of the type `problem`
            carries a Problem and ends the stream. If the request accepts text/event-stream, such an event also
            replaces status 503, because an EventSource would not reconnect after that status.
          content:
            text/event-stream:
              schema: {type: string}
        default: {$ref: "#/components/responses/NotDone"}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: Required if the gateway has a token file.}
  parameters:
    name:
      name: name
      in: path
      required: true
      schema: {type: string, pattern: "^[A-Za-z0-9_-][A-Za-z0-9._-]{0,99}$"}
    from:
      name: from
      in: query
      description: An LSN, a position or `tail`. The default is the trim point.
      schema: {type: string}
    at:
      name: at
      in: query
      description: Append only if the tail is at this LSN or position.
      schema: {type: string}
  responses:
    Tail:
      description: The first unwritten LSN, and its position.
      content:
        application/json:
          schema:
            type: object
            required: [tail, position]
            properties:
              tail: {$ref: "#/components/schemas/Lsn"}
              position: {$ref: "#/components/schemas/Position"}
    Appended:
      description: The records are durable. The LSN is that of the first, and the position follows the last.
      content:
        application/json:
          schema:
            type: object
            required: [lsn, count, position]
            properties:
              lsn: {$ref: "#/components/schemas/Lsn"}
              count: {type: integer, minimum: 1}
              position: {$ref: "#/components/schemas/Position"}
    Conflict:
      description: The tail is elsewhere, and this request has appended nothing.
      content:
        application/problem+json:
          schema:
            allOf:
              - $ref: "#/components/schemas/Problem"
              - type: object
                required: [tail]
                properties:
                  tail: {$ref: "#/components/schemas/Lsn"}
    Unknown:
      description: The request may have taken effect, or may still do so.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    NotDone:
      description: The request was not carried out. After status 503 it can be repeated.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
  schemas:
    Lsn: {type: integer, format: int64, minimum: 0}
    Position:
      description: An LSN of one particular log. Store it as it is.
      type: string
      pattern: "^[0-9a-f-]+$"
    Batch:
      type: object
      required: [records]
      additionalProperties: false
      properties:
        records: {type: array, minItems: 1, items: {$ref: "#/components/schemas/Payload"}}
    Payload:
      type: object
      minProperties: 1
      maxProperties: 1
      additionalProperties: false
      properties:
        text: {type: string}
        b64: {type: string, format: byte}
    Item:
      oneOf:
        - $ref: "#/components/schemas/Record"
        - $ref: "#/components/schemas/Gap"
    Record:
      description: It has `text` if it is UTF-8, and otherwise `b64`.
      type: object
      required: [lsn]
      properties:
        lsn: {$ref: "#/components/schemas/Lsn"}
        text: {type: string}
        b64: {type: string, format: byte}
        smr: {type: string, description: The type of a state machine's record.}
        command: {$ref: "#/components/schemas/Payload"}
    Gap:
      type: object
      required: [gap, why]
      properties:
        gap: {type: array, minItems: 2, maxItems: 2, items: {$ref: "#/components/schemas/Lsn"}}
        why: {type: string, enum: [trimmed, data_loss]}
    Problem:
      description: Problem details as in RFC 9457.
      type: object
      required: [type, title, status, detail]
      properties:
        type: {type: string, pattern: "^urn:virtuallog:problem:"}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
