// Original file: proto/onceward/v1/inbox.proto


export interface PauseQueueRequest {
  'namespace'?: (string);
  'source'?: (string);
  'target'?: (string);
  'reason'?: (string);
  'actor'?: (string);
}

export interface PauseQueueRequest__Output {
  'namespace': (string);
  'source': (string);
  'target': (string);
  'reason': (string);
  'actor': (string);
}
