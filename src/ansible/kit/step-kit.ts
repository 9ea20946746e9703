import { type TProperties, type TSchema, Type } from '@sinclair/typebox';
import { Secret } from '../../core/secrets/secret.ts';
import { lines, raw, sh } from '../../core/shell.ts';
import { waitUntil } from '../../engine/action.ts';
import { ask, askControl, askEach, askOn } from '../../engine/fact.ts';
import { type AnyStep, change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { contentOf, digestOf, fileAt } from '../facts/file.ts';
import { identity } from '../facts/identity.ts';
import {
  anything,
  choice,
  dictionary,
  flag,
  list,
  mode,
  optional,
  path,
  secretText,
  text,
  whole,
} from '../steps/arguments.ts';

export type { Action } from '../../engine/action.ts';
export type { ControlFact, Fact, Queries } from '../../engine/fact.ts';
export type { AnyStep, Change, Diff, HostView, Plan, Refuse, Step, Unchanged } from '../../engine/step.ts';
export type { Answer } from '../../ssh/connection.ts';

/** An unknown argument is an error that suggests the closest name. */
function argumentsOf<Properties extends TProperties>(properties: Properties) {
  return Type.Object(properties, { additionalProperties: false });
}

/** The building blocks of custom steps. A step file receives them as an argument, so it does not have to import fleet. */
export const stepKit = {
  defineStep,
  /** The schema of a step's arguments. */
  args: argumentsOf,
  text,
  path,
  flag,
  whole,
  choice,
  list,
  mode,
  secretText,
  dictionary,
  anything,
  optional,
  /** Queries on the current host, another host, several hosts, or the control node. */
  ask,
  askOn,
  askEach,
  askControl,
  change,
  unchanged,
  refuse,
  waitUntil,
  /** Shell scripts. `sh` quotes interpolated values. */
  sh,
  lines,
  raw,
  Secret,
  facts: { fileAt, contentOf, digestOf, identity },
} as const;

export type StepKit = typeof stepKit;

/** The type of `export const steps` in a step file (in `steps/` beside a playbook). */
export type StepFile = (kit: StepKit) => readonly AnyStep[];

/** For step files that declare the types of their own steps. */
export type StepOf<Args extends TSchema, Observed> = import('../../engine/step.ts').Step<Args, Observed>;
