// Original file: proto/onceward/v1/inbox.proto


export interface ReplayResponse {
  'count'?: (number);
  'nextPageToken'?: (string);
}

export interface ReplayResponse__Output {
  'count': (number);
  'nextPageToken': (string);
}
