import { FleetError } from '../../core/errors.ts';

export function isLocked(thrown: unknown): boolean {
  return thrown instanceof FleetError && thrown.code === 'LOCKED';
}
