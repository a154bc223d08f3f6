// Original file: proto/onceward/v1/inbox.proto


export interface DiscardResponse {
  'count'?: (number);
  'nextPageToken'?: (string);
  'skipped'?: (number);
}

export interface DiscardResponse__Output {
  'count': (number);
  'nextPageToken': (string);
  'skipped': (number);
}
