// Original file: proto/onceward/v1/inbox.proto


export interface ResumeQueueResponse {
  'changed'?: (boolean);
}

export interface ResumeQueueResponse__Output {
  'changed': (boolean);
}
