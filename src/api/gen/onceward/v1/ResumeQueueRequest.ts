// Original file: proto/onceward/v1/inbox.proto


export interface ResumeQueueRequest {
  'namespace'?: (string);
  'source'?: (string);
  'target'?: (string);
  'reason'?: (string);
  'actor'?: (string);
}

export interface ResumeQueueRequest__Output {
  'namespace': (string);
  'source': (string);
  'target': (string);
  'reason': (string);
  'actor': (string);
}
