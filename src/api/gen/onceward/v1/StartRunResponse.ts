// Original file: proto/onceward/v1/admin.proto


export interface StartRunResponse {
  'runId'?: (string);
}

export interface StartRunResponse__Output {
  'runId': (string);
}
