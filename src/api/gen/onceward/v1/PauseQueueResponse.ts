// Original file: proto/onceward/v1/inbox.proto


export interface PauseQueueResponse {
  'changed'?: (boolean);
}

export interface PauseQueueResponse__Output {
  'changed': (boolean);
}
