// Original file: proto/onceward/v1/inbox.proto


export interface GetEventRequest {
  'namespace'?: (string);
  'source'?: (string);
  'eventId'?: (string);
  'key'?: (string);
  'stream'?: (string);
  'chunk'?: (number);
  'pageToken'?: (string);
  'withoutPayload'?: (boolean);
  'reason'?: (string);
  'actor'?: (string);
}

export interface GetEventRequest__Output {
  'namespace': (string);
  'source': (string);
  'eventId': (string);
  'key': (string);
  'stream': (string);
  'chunk': (number);
  'pageToken': (string);
  'withoutPayload': (boolean);
  'reason': (string);
  'actor': (string);
}
