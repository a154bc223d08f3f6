// Original file: proto/onceward/v1/inbox.proto

import type { Delivery as _onceward_v1_Delivery, Delivery__Output as _onceward_v1_Delivery__Output } from '../../onceward/v1/Delivery.ts';

export interface ListDeliveriesResponse {
  'deliveries'?: (_onceward_v1_Delivery)[];
  'nextPageToken'?: (string);
}

export interface ListDeliveriesResponse__Output {
  'deliveries': (_onceward_v1_Delivery__Output)[];
  'nextPageToken': (string);
}
