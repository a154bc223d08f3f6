// Original file: proto/onceward/v1/inbox.proto


export interface RedriveResponse {
  'count'?: (number);
  'nextPageToken'?: (string);
}

export interface RedriveResponse__Output {
  'count': (number);
  'nextPageToken': (string);
}
