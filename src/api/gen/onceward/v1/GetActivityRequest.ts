// Original file: proto/onceward/v1/admin.proto


export interface GetActivityRequest {
  'namespace'?: (string);
}

export interface GetActivityRequest__Output {
  'namespace': (string);
}
