import type { Answer } from '../ssh/connection.ts';

/** The body of a refusal. @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/status/ */
interface Status {
  readonly message?: string;
  readonly reason?: string;
  readonly details?: { readonly causes?: readonly { readonly reason?: string }[] };
}

interface Details {
  /** The HTTP status; `undefined` if the API has not answered. */
  readonly status?: number;
  /** The reason of the Status, such as `NotFound`, and then those of its causes. `Timeout` also if the request's deadline has passed. */
  readonly reasons?: readonly string[];
  /** The output of a relay that has ended before the API answered. */
  readonly relay?: Answer;
}

/** The API has refused a request, or has not answered. A failure of SSH is a `FleetError` instead. */
export class ApiFailure extends Error {
  readonly status: Details['status'];
  readonly reasons: readonly string[];
  readonly relay: Details['relay'];

  constructor(message: string, { status, reasons = [], relay }: Details = {}) {
    super(message);
    this.status = status;
    this.reasons = reasons;
    this.relay = relay;
  }
}

/** @param body a Status, or the plain text of an endpoint such as /readyz */
export function refusalOf(status: number, body: string): ApiFailure {
  const { message = body.trim(), reason, details } = statusIn(body);
  const reasons = [reason, ...(details?.causes ?? []).map((cause) => cause.reason)];
  return new ApiFailure(message || `HTTP status ${status}`, {
    status,
    reasons: reasons.filter((one) => one !== undefined),
  });
}

function statusIn(body: string): Status {
  try {
    return (JSON.parse(body) as Status | null) ?? {};
  } catch {
    return {};
  }
}
