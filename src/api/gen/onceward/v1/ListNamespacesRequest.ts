// Original file: proto/onceward/v1/admin.proto


export interface ListNamespacesRequest {
  'recount'?: (boolean);
}

export interface ListNamespacesRequest__Output {
  'recount': (boolean);
}
