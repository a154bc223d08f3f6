// Original file: proto/onceward/v1/inbox.proto


export interface ListQueuesRequest {
  'namespace'?: (string);
}

export interface ListQueuesRequest__Output {
  'namespace': (string);
}
