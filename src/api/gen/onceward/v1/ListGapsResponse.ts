// Original file: proto/onceward/v1/inbox.proto

import type { StreamGap as _onceward_v1_StreamGap, StreamGap__Output as _onceward_v1_StreamGap__Output } from '../../onceward/v1/StreamGap.ts';

export interface ListGapsResponse {
  'gaps'?: (_onceward_v1_StreamGap)[];
  'nextPageToken'?: (string);
}

export interface ListGapsResponse__Output {
  'gaps': (_onceward_v1_StreamGap__Output)[];
  'nextPageToken': (string);
}
