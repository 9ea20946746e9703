import { FleetError } from './errors.ts';
/** The result of `read`, or `fallback` if it throws. */
export function orElse<Value, Fallback>(read: () => Value, fallback: Fallback): Value | Fallback {
  try {
    return read();
  } catch {
    return fallback;
  }
}

/** The result of `read`, or `undefined` after a FleetError, which another check reports. Bugs are thrown. */
export function ifReadable<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof FleetError) return undefined;
    throw error;
  }
}
