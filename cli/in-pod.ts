#!/usr/bin/env -S node --max-semi-space-size=1 --optimize-for-size --max-old-space-size=192
/*
 * The `holdfast` command of the container image, which users run in the controller's pod. Node's
 * options are those of the controller, so that both use the same compile cache.
 */

import { DEFAULT_NAMESPACE } from '../common/deployment/kubernetes.ts';
import { forPlugin } from '../common/errors/hints.ts';
import { rewordOutput } from '../common/terminal/command.ts';
import { dispenseWithKubectl } from '../platform/kubernetes/access/attach.ts';
import { podProgram } from './pod-program.ts';
import { run } from './program.ts';

const namespace = process.env['POD_NAMESPACE'] ?? DEFAULT_NAMESPACE;
dispenseWithKubectl();
rewordOutput((text) => forPlugin(text, namespace));
void run(process.argv.slice(2), podProgram(namespace));
