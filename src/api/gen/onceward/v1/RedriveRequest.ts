// Original file: proto/onceward/v1/inbox.proto

import type { _onceward_v1_Delivery_State, _onceward_v1_Delivery_State__Output } from '../../onceward/v1/Delivery.ts';
import type { Long } from '@grpc/proto-loader';

export interface RedriveRequest {
  'namespace'?: (string);
  'source'?: (string);
  'target'?: (string);
  'stream'?: (string);
  'key'?: (string);
  'fromMs'?: (number | string | Long);
  'toMs'?: (number | string | Long);
  'pageSize'?: (number);
  'pageToken'?: (string);
  'reason'?: (string);
  'actor'?: (string);
  'dryRun'?: (boolean);
  'state'?: (_onceward_v1_Delivery_State);
  'eventId'?: (string);
}

export interface RedriveRequest__Output {
  'namespace': (string);
  'source': (string);
  'target': (string);
  'stream': (string);
  'key': (string);
  'fromMs': (string);
  'toMs': (string);
  'pageSize': (number);
  'pageToken': (string);
  'reason': (string);
  'actor': (string);
  'dryRun': (boolean);
  'state': (_onceward_v1_Delivery_State__Output);
  'eventId': (string);
}
