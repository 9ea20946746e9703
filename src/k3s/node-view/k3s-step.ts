import type { TSchema } from '@sinclair/typebox';
import type { AnyStep, Step } from '../../engine/step.ts';

/** A step of k3s that can change something must say what that does to a node. */
export type DeclaredEffect = Required<Pick<AnyStep, 'nodeEffect'>> | Required<Pick<AnyStep, 'readsOnly'>>;

/** Defines one of fleet's own steps for k3s. */
export function k3sStep<Args extends TSchema, Observed>(
  step: Step<Args, Observed> & DeclaredEffect,
): Step<Args, Observed> {
  return { k3s: {}, ...step };
}
