// Original file: proto/onceward/v1/sequence.proto


export interface ListStreamsRequest {
  'namespace'?: (string);
  'pageSize'?: (number);
  'pageToken'?: (string);
}

export interface ListStreamsRequest__Output {
  'namespace': (string);
  'pageSize': (number);
  'pageToken': (string);
}
