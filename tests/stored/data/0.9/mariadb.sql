CREATE TABLE `acemq_binding` (
  `exchange` varbinary(255) NOT NULL,
  `pattern` varbinary(255) NOT NULL,
  `queue_id` int(11) NOT NULL,
  PRIMARY KEY (`exchange`,`queue_id`,`pattern`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_binding` VALUES (0x6576656E7473,0x6F726465722E2A,1);
INSERT INTO `acemq_binding` VALUES (0x66656573,0x636861726765,18);
INSERT INTO `acemq_binding` VALUES (0x66656573,0x6D61696C,19);
INSERT INTO `acemq_binding` VALUES (0x686F7073,0x61,48);
INSERT INTO `acemq_binding` VALUES (0x686F7073,0x62,49);
INSERT INTO `acemq_binding` VALUES (0x73656372657473,'',24);
INSERT INTO `acemq_binding` VALUES (0x73656372657473,'',25);
INSERT INTO `acemq_binding` VALUES (0x73756D73,0x61,10);
INSERT INTO `acemq_binding` VALUES (0x73756D73,0x62,11);
CREATE TABLE `acemq_exchange` (
  `name` varbinary(255) NOT NULL,
  `kind` varbinary(16) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_exchange` VALUES (0x6576656E7473,0x746F706963);
INSERT INTO `acemq_exchange` VALUES (0x66656573,0x646972656374);
INSERT INTO `acemq_exchange` VALUES (0x686F7073,0x646972656374);
INSERT INTO `acemq_exchange` VALUES (0x73656372657473,0x66616E6F7574);
INSERT INTO `acemq_exchange` VALUES (0x73756D73,0x646972656374);
CREATE TABLE `acemq_exclusive` (
  `queue_id` int(11) NOT NULL,
  `holder` varbinary(255) NOT NULL,
  `token` bigint(20) NOT NULL,
  `until_at` bigint(20) NOT NULL,
  PRIMARY KEY (`queue_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_exclusive` VALUES (14,0x34623263363162612D376535622D343235362F32,1,1799530735482573);
INSERT INTO `acemq_exclusive` VALUES (37,0x64343733356338642D336537652D343138392F32,1,0);
INSERT INTO `acemq_exclusive` VALUES (43,0x33666563366665332D373663382D346233302F32,1,0);
CREATE TABLE `acemq_held` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `name` varbinary(255) NOT NULL,
  `partition_number` int(11) NOT NULL,
  `partition_count` int(11) NOT NULL,
  `key_hash` bigint(20) NOT NULL,
  `order_key` text DEFAULT NULL,
  `message_id` text NOT NULL,
  `held_at` bigint(20) NOT NULL,
  `last_error` text NOT NULL,
  `attempts` int(11) NOT NULL,
  `crashes` int(11) NOT NULL,
  `body_size` bigint(20) NOT NULL,
  `body` longblob NOT NULL,
  `headers` longtext NOT NULL,
  `properties` text NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `acemq_held_order` (`key_hash`,`name`,`seq`),
  KEY `acemq_held_keys` (`partition_number`,`name`,`key_hash`,`seq`)
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_held` VALUES (1,0x6163636F756E7473,0,1,943263163,'ada','87045b18-59a7-4977-882c-2474266f18ab',1799530721736,'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)',1,0,7,0x22616461203122,'{\"x-acemq-id\":\"87045b18-59a7-4977-882c-2474266f18ab\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"87045b18-59a7-4977-882c-2474266f18ab\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721720,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\", \"enqueued_at\": \"2027-01-09T21:38:41.723870Z\"}');
INSERT INTO `acemq_held` VALUES (2,0x6163636F756E7473,0,1,943263163,'ada','47611442-5bba-47be-b165-327ddd6aaf50',1799530721747,'',0,0,7,0x22616461203222,'{\"x-acemq-id\":\"47611442-5bba-47be-b165-327ddd6aaf50\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"47611442-5bba-47be-b165-327ddd6aaf50\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721724,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\", \"enqueued_at\": \"2027-01-09T21:38:41.725331Z\"}');
INSERT INTO `acemq_held` VALUES (3,0x766F6C756D6573,0,1,943263163,'ada','held',1799530721981,'it is older than the claims that its queue still has, so the work may be done',0,0,7,0x22616461203122,'{\"x-acemq-id\":\"held\",\"x-acemq-type\":\"entry\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"held\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1704067200000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"volumes:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"volumes.0\", \"exchange\": \"\", \"routing_key\": \"volumes.0\", \"content_type\": \"application/json\", \"enqueued_at\": \"2027-01-09T21:38:41.977658Z\"}');
CREATE TABLE `acemq_idempotency` (
  `message_id` varbinary(255) NOT NULL,
  `state` varchar(16) NOT NULL,
  `token` bigint(20) NOT NULL,
  `fingerprint` tinyblob DEFAULT NULL,
  `recorded_at` bigint(20) NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  `source` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`message_id`),
  KEY `acemq_idempotency_expiry` (`expires_at`),
  KEY `acemq_idempotency_source` (`source`,`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_idempotency` VALUES (0x6163636F756E74733A33643866613337372D383836632D346361302D616633652D623431356437633461313066,'CONFIRMED',1799530721750,0xAC6D71011E58E16CB5AC6297,1799530721750,4953130721750,6247020864998723512);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279206D65737361676520696420616C6F6E65,'CONFIRMED',0,NULL,1799530720554,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D7320627920736F7572636520323039383339303637363134363639363537,'CONFIRMED',0,NULL,1796506721930,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D7320627920736F757263652034303035333737353733333332363434353733,'CONFIRMED',0,NULL,1796506721930,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279207374657020616C6F6E65,'CONFIRMED',0,NULL,1799530720553,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D732062792073747265616D20616C6F6E65,'CONFIRMED',0,NULL,1799530720553,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D31,'CONFIRMED',1799530721416,0xAC6D71016B86B273FF34FCE1,1799530721416,4953130721416,-5755825663554131000);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D32,'CONFIRMED',1799530721419,0xAC6D71016B86B273FF34FCE1,1799530721419,4953130721419,-5755825663554131000);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D31,'CONFIRMED',1799530720582,0xAC6D71026B86B273FF34FCE1,1799530720582,4953130720587,-2346866983911562828);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D32,'CONFIRMED',1799530720580,0xAC6D71026B86B273FF34FCE1,1799530720580,4953130720585,-2346866983911562828);
INSERT INTO `acemq_idempotency` VALUES (0x6368616E6765733A6368616E67652D31,'CONFIRMED',1799530720620,0x5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B,1799530720620,4953130720621,-9143079095868236851);
INSERT INTO `acemq_idempotency` VALUES (0x686F70732E613A682D31,'CONFIRMED',1799530722177,0xAC6D71014B227777D4DD1FC6,1799530722177,4953130722177,-8085074588561351219);
INSERT INTO `acemq_idempotency` VALUES (0x6D61696C733A6D61696C2D31,'CONFIRMED',1799530720558,0xAC6D71026B86B273FF34FCE1,1799530720558,4953130720559,-8635749723512340909);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6163636570746564,'CONFIRMED',1799530721371,0xAC6D7101EF2D127DE37B942B,1799530721371,4953130721371,-2976268493509944464);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6661696C6564,'REFUSED',1799530721386,0x5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D,1799530721386,-4953130721386,-2976268493509944464);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A7061726B6564,'REFUSED',1799530721381,0x5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D,1799530721381,-4953130721381,-2976268493509944464);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A72656A6563746564,'REFUSED',1799530721377,0x5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D,1799530721377,-4953130721377,-2976268493509944464);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6163636570746564,'CONFIRMED',1799530721578,0xAC6D7101EF2D127DE37B942B,1799530721578,4953130721578,3062082358046060819);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6661696C6564,'REFUSED',1799530721600,0x5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393533303732313537332C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D,1799530721600,-4953130721600,3062082358046060819);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A7061726B6564,'REFUSED',1799530721590,0x5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393533303732313537312C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D,1799530721590,-4953130721590,3062082358046060819);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A72656A6563746564,'REFUSED',1799530721583,0x5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393533303732313537312C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D,1799530721583,-4953130721583,3062082358046060819);
INSERT INTO `acemq_idempotency` VALUES (0x72756E6E696E67,'CLAIMED',1799530720562,NULL,1799530720562,4953130720562,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x7365637265742D31,'CONFIRMED',1799530720653,0x73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8,1799530720653,4953130720654,0);
CREATE TABLE `acemq_job_attempts` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `fence` bigint(20) NOT NULL,
  `attempt` int(11) NOT NULL,
  `counted` smallint(6) NOT NULL,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `ended_at` bigint(20) NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `error_type` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `traceback` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `retry_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`job_id`,`fence`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-ae42-7809-807d-c901dbd0e574',129220483,1,1,'vm:7347:66a23787',1799530720868638,1799530720893251,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',1799530720893251);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-ae42-7809-807d-c901dbd0e574',129220484,2,1,'vm:7347:66a23787',1799530720904238,1799530720907880,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930',129220483,1,1,'vm:7347:2dc86cad',1799530720981178,1799530720998807,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/tasks/context.py\", line 301, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py\", line 50, in run\n      return self._result_of(await self._guarded(step, partial(self._step, step)))\n             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py\", line 58, in _result_of\n      return step.unwrap()\n             ~~~~~~~~~~~^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py\", line 73, in unwrap\n      raise self.error\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py\", line 318, in _call\n      returned = await self.guards.around(step, returned)\n                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/guards/step_guards.py\", line 116, in _around\n      value = await call\n              ^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-af10-7661-8771-100e61869004',129220484,1,1,'vm:7347:ecda8966',1799530721057337,1799530721070101,'dead','cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-af12-7a9d-ba27-2763c7330158',129220484,1,1,'vm:7347:ecda8966',1799530721057337,1799530721070101,'dead','fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',129220484,1,0,'vm:7347:3c01b832',1799530721124367,1799530721211361,'snoozed',NULL,NULL,'waits for signal \'a\'; waits for signal \'b\'',NULL,2115149921211361);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',129220485,1,0,'vm:7347:f6da7165',1799530721260276,1799530721280987,'snoozed',NULL,NULL,'waits for signal \'a\'',NULL,2115149921280987);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',129220484,1,0,'vm:7347:3c01b832',1799530721124367,1799530721217730,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'; waits for signal \'b\'',NULL,2115149921217730);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',129220485,1,0,'vm:7347:f6da7165',1799530721260276,1799530721284339,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'',NULL,2115149921284339);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b1e9-724a-a356-a8d0d24c6e64',129220487,1,0,'vm:7347:69f39df3',1799530721790194,1799530721820357,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2115149921820357);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b1eb-7d31-af1f-3a6d62bb4e22',129220487,1,0,'vm:7347:69f39df3',1799530721790194,1799530721815582,'snoozed',NULL,NULL,'step \'refuse\' waits for signal \'go\'',NULL,2115149921815582);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b2ec-7ba4-8541-973000bf34dd',129220488,1,0,'vm:7347:576c850e',1799530722045999,1799530722060750,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2115149922060750);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',1,1,0,'vm:7347:202937a9',1704067200000000,1704067200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-01-31T00:00:00Z',NULL,1706659199997079);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',2,1,0,'vm:7347:0f6cfce8',1706659200000000,1706659200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-01T00:00:00Z',NULL,1709251199996575);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',3,1,0,'vm:7347:c6276e9a',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-31T00:00:00Z',NULL,1711843199996584);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',4,1,0,'vm:7347:8cc4e0c8',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-31T00:00:00Z',NULL,1711843199997431);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',5,1,0,'vm:7347:0badcfde',1711843200000000,1711843200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-04-30T00:00:00Z',NULL,1714435199995376);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',6,1,0,'vm:7347:00ccc1e1',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-05-30T00:00:00Z',NULL,1717027199986755);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',1,1,0,'vm:7347:202937a9',1704067200000000,1704067200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-01-31T00:00:00Z',NULL,1706659199996559);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',2,1,0,'vm:7347:0f6cfce8',1706659200000000,1706659200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-01T00:00:00Z',NULL,1709251199996885);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',3,1,0,'vm:7347:c6276e9a',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-31T00:00:00Z',NULL,1711843199996707);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',4,1,0,'vm:7347:8cc4e0c8',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-31T00:00:00Z',NULL,1711843199996484);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',5,1,0,'vm:7347:0badcfde',1711843200000000,1711843200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-04-30T00:00:00Z',NULL,1714435199985834);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',6,1,0,'vm:7347:00ccc1e1',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-05-30T00:00:00Z',NULL,1717027199989782);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',1,1,0,'vm:7347:202937a9',1704067200000000,1704067200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-01-31T00:00:00Z',NULL,1706659199996693);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',2,1,0,'vm:7347:0f6cfce8',1706659200000000,1706659200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-01T00:00:00Z',NULL,1709251199996408);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',3,1,0,'vm:7347:c6276e9a',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-31T00:00:00Z',NULL,1711843199997062);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',4,1,0,'vm:7347:8cc4e0c8',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-03-31T00:00:00Z',NULL,1711843199996640);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',5,1,0,'vm:7347:0badcfde',1711843200000000,1711843200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-04-30T00:00:00Z',NULL,1714435199985745);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',6,1,0,'vm:7347:00ccc1e1',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal \'order\' until 2024-05-30T00:00:00Z',NULL,1717027199990872);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',1,1,0,'vm:7347:4ff32f5f',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,1714478400000000);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b5ce-7e80-8643-5727c463ec59',1,1,1,'vm:7347:4ff32f5f',1714435200000000,1714435200000000,'dead','fatal','FatalError','unreadable','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py\", line 94, in page\n      raise FatalError(\"unreadable\")\n  acemq.errors.FatalError: unreadable',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b61a-742f-bbbf-6973f386e364',1,1,0,'vm:7347:e9577694',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for jobs in \'pages\'',NULL,1714478400000000);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b61b-778f-b261-5443a03b5f16',1,1,0,'vm:7347:f86bdd2e',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for jobs in \'pages\'',NULL,1714478400000000);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b71a-7bc4-a878-a9beacebd1d4',1,1,0,'vm:7347:b00608a5',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2030054400000000);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b71f-7f61-ba08-5e316d64477d',1,1,1,'vm:7347:b00608a5',1714435200000000,1714435200000000,'dead','unreadable','UnreadableResultError','the result of step \'quote\' changes when it is decoded: `result.cents` would arrive with another value; its class converts it at each reading, so convert it before you make the object','',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2fc63-b781-7e12-9cea-0ce11d9b988d',1,1,1,'vm:7347:65adb219',1714435200000000,1714435200000000,'retried','throttled','ThrottledError','throttled; try again after 0:10:00','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py\", line 218, in ask\n      raise ThrottledError(retry_after=600)\n  acemq.errors.ThrottledError: throttled; try again after 0:10:00',1714435800000000);
CREATE TABLE `acemq_job_audit` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `at` bigint(20) NOT NULL,
  `by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `via` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `request` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `action` varchar(40) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `target` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `filter` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `affected` int(11) NOT NULL,
  `skipped` int(11) NOT NULL,
  `sample` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `detail` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_job_audit_at` (`at`,`id`),
  KEY `acemq_job_audit_target_at` (`target`,`at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_audit` VALUES ('01799530720957521964-afc04e90fc15a9',1799530720949564,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO `acemq_job_audit` VALUES ('01799530721315149756-5807073d6aa8bf',1799530721315182,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
INSERT INTO `acemq_job_audit` VALUES ('01799530722976180352-83ccca96dd40e5',1714435200000000,'amy','code',NULL,'cancel','01a2fc63-b61a-742f-bbbf-6973f386e364',NULL,1,0,'[\"01a2fc63-b61a-742f-bbbf-6973f386e364\"]','mistake');
INSERT INTO `acemq_job_audit` VALUES ('01799530723018818925-49f48a529024ec',1714435200000000,'amy','code',NULL,'cancel','01a2fc63-b663-7f3c-8cec-2a971be153f6',NULL,1,0,'[\"01a2fc63-b663-7f3c-8cec-2a971be153f6\"]','with its parent 01a2fc63-b61a-742f-bbbf-6973f386e364: mistake');
INSERT INTO `acemq_job_audit` VALUES ('01799530723018849325-a32deb0c2a5f5d',1714435200000000,'amy','code',NULL,'cancel','01a2fc63-b663-7f3c-8cec-2a971be153f7',NULL,1,0,'[\"01a2fc63-b663-7f3c-8cec-2a971be153f7\"]','with its parent 01a2fc63-b61a-742f-bbbf-6973f386e364: mistake');
INSERT INTO `acemq_job_audit` VALUES ('01799530723083288641-dfdae95d4cc6f8',1714435200000000,'ben','code',NULL,'cancel','01a2fc63-b61b-778f-b261-5443a03b5f16',NULL,1,0,'[\"01a2fc63-b61b-778f-b261-5443a03b5f16\"]',NULL);
CREATE TABLE `acemq_job_breakers` (
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `state` smallint(6) NOT NULL DEFAULT 0,
  `generation` int(11) NOT NULL DEFAULT 0,
  `forced_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `window_at` bigint(20) NOT NULL DEFAULT 0,
  `failures` int(11) NOT NULL DEFAULT 0,
  `ended` int(11) NOT NULL DEFAULT 0,
  `until` bigint(20) DEFAULT NULL,
  `probes` int(11) NOT NULL DEFAULT 1,
  `good` int(11) NOT NULL DEFAULT 0,
  PRIMARY KEY (`task`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_claims` (
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `idempotency_key` varbinary(1020) NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `fence` bigint(20) NOT NULL,
  `state` smallint(6) NOT NULL,
  `expires_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`task`,`idempotency_key`),
  KEY `acemq_job_claims_job` (`job_id`),
  KEY `acemq_job_claims_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_dedupe_keys` (
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `dedupe_key` varbinary(1020) NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `until` smallint(6) NOT NULL,
  `expires_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`task`,`dedupe_key`),
  KEY `acemq_job_dedupe_keys_expires_at` (`expires_at`),
  KEY `acemq_job_dedupe_keys_job` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_dedupe_keys` VALUES ('echo',0x6B6579,'01a2fc63-aea2-7558-84a1-333c60799d25',0,NULL);
INSERT INTO `acemq_job_dedupe_keys` VALUES ('subscription.unchanged',0x616461,'01a2fc63-b3da-738c-9fc6-b8e79f143d71',0,NULL);
INSERT INTO `acemq_job_dedupe_keys` VALUES ('subscription.unversioned',0x616461,'01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0,NULL);
INSERT INTO `acemq_job_dedupe_keys` VALUES ('subscription.versioned',0x616461,'01a2fc63-b3df-7274-84a6-15b485f6b260',0,NULL);
CREATE TABLE `acemq_job_followups` (
  `at` bigint(20) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  `kind` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `name` varbinary(1020) NOT NULL,
  PRIMARY KEY (`at`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_locks` (
  `lock_key` varbinary(1020) NOT NULL,
  `head` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`lock_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_locks` VALUES (0x6163636F756E74,'01a2fc63-aea5-752d-9540-8befcaed86f1');
CREATE TABLE `acemq_job_maintenance` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `worker` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `lease_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_maintenance` VALUES ('retention','vm:7347:2dc86cad',1799531201029863);
CREATE TABLE `acemq_job_meta` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_meta` VALUES ('installation','8c9941db-eea7-4a19-a36c-8f7560c0e908');
INSERT INTO `acemq_job_meta` VALUES ('version','2');
CREATE TABLE `acemq_job_occurrences` (
  `id` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `due_at` bigint(20) NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `count` int(11) NOT NULL,
  `made_at` bigint(20) NOT NULL,
  `triggered_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_job_occurrences_made_at` (`made_at`),
  KEY `acemq_job_occurrences_name_due_at` (`name`,`due_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_queues` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `cap` int(11) DEFAULT NULL,
  `rate_starts` int(11) DEFAULT NULL,
  `rate_per` bigint(20) DEFAULT NULL,
  `paused_at` bigint(20) DEFAULT NULL,
  `paused_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `keep_done` bigint(20) DEFAULT NULL,
  `keep_dead` bigint(20) DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `group_cap` int(11) DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_queues` VALUES ('bookings',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('cancels',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('documents',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('fulfilments',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('gaps',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('groups',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,1);
INSERT INTO `acemq_job_queues` VALUES ('imports',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('invoices',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('payments',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('questions',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('results',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('sagas',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('subscriptions',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('waiting',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('words',NULL,1000,60000000,NULL,NULL,NULL,NULL,NULL,1,NULL);
CREATE TABLE `acemq_job_rates` (
  `rate_key` varchar(140) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `started` bigint(20) NOT NULL DEFAULT 0,
  `held_until` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`rate_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_rates` VALUES ('group:-62b1b5e490f4202a:1d1f28f0d9d5780f',1,1714435260000000);
INSERT INTO `acemq_job_rates` VALUES ('group:-62b1b5e490f4202a:a1d30957d07339f',5000,1714435260000000);
INSERT INTO `acemq_job_rates` VALUES ('group:-62b1b5e490f4202a:ef8874a42f6aa6f',5000,1714435260000000);
CREATE TABLE `acemq_job_results` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  PRIMARY KEY (`job_id`),
  KEY `acemq_job_results_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_results` VALUES ('01a2fc63-ae12-73e0-82f6-073573a5630c','echo','{\"result\":\"Zoë €\"}','application/json',4953217120665557);
INSERT INTO `acemq_job_results` VALUES ('01a2fc63-ae40-7823-89d2-35f1577324c3','echo','{\"result\":\"done\"}','application/json',1799617120863956);
INSERT INTO `acemq_job_results` VALUES ('01a2fc63-b5ce-7e80-8643-5727c463ec58','page','{\"result\":0}','application/json',2027203200000000);
INSERT INTO `acemq_job_results` VALUES ('01a2fc63-b5ce-7e80-8643-5727c463ec5a','page','{\"result\":2}','application/json',2027203200000000);
CREATE TABLE `acemq_job_schedules` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `cron` varchar(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `zone` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `misfire` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `window` bigint(20) NOT NULL,
  `tolerance` bigint(20) NOT NULL,
  `overlap` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `scope` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node_timeout` bigint(20) NOT NULL,
  `enabled` smallint(6) NOT NULL,
  `version` int(11) NOT NULL,
  `declared` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `revision` int(11) NOT NULL,
  `edited_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `edited_at` bigint(20) DEFAULT NULL,
  `job_options` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_schedules` VALUES ('yearly','0 0 1 1 *','Europe/Paris','echo','reports',0,'{\"word\":\"report\"}','application/json','latest',86400000000,60000000,'skip','cluster',86400000000,1,1,'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a',1,NULL,NULL,'{\"headers\":{},\"tags\":[],\"created_by\":null,\"max_attempts\":2,\"max_age\":null,\"retry_after_crash\":false,\"lock\":null}');
CREATE TABLE `acemq_job_series` (
  `minute` bigint(20) NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `stripe` smallint(6) NOT NULL,
  `n` bigint(20) NOT NULL,
  `total_us` bigint(20) NOT NULL,
  `max_us` bigint(20) NOT NULL,
  PRIMARY KEY (`minute`,`queue`,`task`,`outcome`,`stripe`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_series` VALUES (28401120,'subscriptions','subscription.unchanged','snoozed',15,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28401120,'subscriptions','subscription.unversioned','snoozed',15,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28401120,'subscriptions','subscription.versioned','snoozed',15,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28444320,'subscriptions','subscription.unchanged','snoozed',13,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28444320,'subscriptions','subscription.unversioned','snoozed',13,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28444320,'subscriptions','subscription.versioned','snoozed',13,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28487520,'subscriptions','subscription.unchanged','snoozed',1,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28487520,'subscriptions','subscription.unchanged','snoozed',10,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28487520,'subscriptions','subscription.unversioned','snoozed',1,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28487520,'subscriptions','subscription.unversioned','snoozed',10,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28487520,'subscriptions','subscription.versioned','snoozed',1,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28487520,'subscriptions','subscription.versioned','snoozed',10,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28530720,'subscriptions','subscription.unchanged','snoozed',0,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28530720,'subscriptions','subscription.unversioned','snoozed',0,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28530720,'subscriptions','subscription.versioned','snoozed',0,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'cancels','late','snoozed',2,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'documents','acemq.cancel','succeeded',7,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'documents','acemq.wake','succeeded',7,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'documents','late','snoozed',11,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'gaps','gaps','snoozed',2,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'gaps','page','dead',2,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'gaps','page','succeeded',2,2,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'invoices','converted','dead',11,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'invoices','loose','snoozed',11,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'questions','ask','retried',9,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'questions','ask','succeeded',9,2,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'subscriptions','subscription.unchanged','snoozed',12,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'subscriptions','subscription.unversioned','snoozed',12,1,0,0);
INSERT INTO `acemq_job_series` VALUES (28573920,'subscriptions','subscription.versioned','snoozed',12,1,0,0);
INSERT INTO `acemq_job_series` VALUES (29992178,'bookings','flow','snoozed',2,1,30163,30163);
INSERT INTO `acemq_job_series` VALUES (29992178,'bookings','saga.pay','snoozed',2,1,25388,25388);
INSERT INTO `acemq_job_series` VALUES (29992178,'fulfilments','fulfil','dead',14,1,17629,17629);
INSERT INTO `acemq_job_series` VALUES (29992178,'imports','import','snoozed',1,1,14751,14751);
INSERT INTO `acemq_job_series` VALUES (29992178,'payments','pay','dead',13,1,3642,3642);
INSERT INTO `acemq_job_series` VALUES (29992178,'payments','pay','retried',13,1,24613,24613);
INSERT INTO `acemq_job_series` VALUES (29992178,'sagas','saga.place','dead',3,2,25528,12764);
INSERT INTO `acemq_job_series` VALUES (29992178,'waiting','order','snoozed',4,1,20711,20711);
INSERT INTO `acemq_job_series` VALUES (29992178,'waiting','order','snoozed',5,1,86994,86994);
INSERT INTO `acemq_job_series` VALUES (29992178,'waiting','saga.order','snoozed',4,1,24063,24063);
INSERT INTO `acemq_job_series` VALUES (29992178,'waiting','saga.order','snoozed',5,1,93363,93363);
INSERT INTO `acemq_job_series` VALUES (29992178,'words','echo','succeeded',3,1,6986,6986);
INSERT INTO `acemq_job_series` VALUES (82552178,'results','echo','succeeded',2,1,0,0);
CREATE TABLE `acemq_job_starts` (
  `rate_key` varchar(140) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `number` bigint(20) NOT NULL,
  `at` bigint(20) NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  PRIMARY KEY (`rate_key`,`number`),
  KEY `acemq_job_starts_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_starts` VALUES ('group:-62b1b5e490f4202a:1d1f28f0d9d5780f',1,1714435200000000,1714435260000000);
INSERT INTO `acemq_job_starts` VALUES ('group:-62b1b5e490f4202a:a1d30957d07339f',1,1714435200000000,1714435260000000);
INSERT INTO `acemq_job_starts` VALUES ('group:-62b1b5e490f4202a:ef8874a42f6aa6f',1,1714435200000000,1714435260000000);
INSERT INTO `acemq_job_starts` VALUES ('holds:questions',728792133309772703,1714435260000000,1714438860000000);
INSERT INTO `acemq_job_starts` VALUES ('holds:questions',1078760863776025199,1714435500000000,1714439100000000);
INSERT INTO `acemq_job_starts` VALUES ('holds:questions',2098440966289848335,1714435800000000,1714439400000000);
CREATE TABLE `acemq_job_steps` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `name` varbinary(512) NOT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`job_id`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-ae42-7809-807d-c901dbd0e574',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:40.881592Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"retry\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"fence\\\":129220483,\\\"failed_at\\\":\\\"2027-01-09T21:38:40.992026Z\\\",\\\"until\\\":\\\"2027-01-09T21:38:40.992026Z\\\",\\\"is_timeout\\\":false,\\\"period\\\":null,\\\"overdue\\\":\\\"P0D\\\",\\\"text\\\":\\\"the carrier is away\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-09T21:38:40.992327Z\",\"position\":3}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ConnectionError\\\\\\\",\\\\\\\"builtins:OSError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"the carrier is away\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"the carrier is away\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-09T21:38:40.994520Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"alert\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-09T21:38:40.988610Z\",\"until\":\"2027-01-09T21:38:40.988610Z\",\"version\":1,\"position\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930',0x616C657274,'{\"result\":\"alert\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:40.996077Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:40.985126Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af10-7661-8771-100e61869004',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.063315Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af10-7661-8771-100e61869004',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.065633Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af10-7661-8771-100e61869004',0x332E20756E646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.067502Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af10-7661-8771-100e61869004',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af12-7a9d-ba27-2763c7330158',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.063973Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af12-7a9d-ba27-2763c7330158',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.066315Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af12-7a9d-ba27-2763c7330158',0x332E20756E7265736F6C76656420726573657276652028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"the bank refuses\",\"fault\":\"0be016a3a66210fd\",\"after\":\"0\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.067992Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af12-7a9d-ba27-2763c7330158',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E6E6F746573203131,'[{\"number\":11,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\"},{\"number\":12,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E6E6F746573203133,'[{\"number\":13,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"stamp\":{\"at\":\"2027-01-09T21:38:41.156279Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E6E6F7465732034,'[{\"number\":4,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":6,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E6E6F7465732037,'[{\"number\":7,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":8,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":9,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":10,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-09T21:38:41.243389Z\",\"position\":3,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-09T21:38:41.240773Z\",\"position\":2,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-09T21:38:41.167689Z\",\"position\":1,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E776169742061,'{\"since\":\"2027-01-09T21:38:41.195508Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E776169742062,'{\"since\":\"2027-01-09T21:38:41.195508Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-09T21:38:41.174328Z\",\"until\":\"2027-01-09T21:38:41.174328Z\",\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-09T21:38:41.160352Z\",\"until\":\"2027-01-09T21:38:41.160352Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":5}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.182225Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.182709Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.137723Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.270601Z\\\",\\\"position\\\":24}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.143189Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.145543Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x312E20646F6E65206368617267652028617474656D7074203129,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.144163Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"charge\\\",\\\"flow\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F746573203132,'[{\"number\":12,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\",\"saga_step\":\"flow\"},{\"number\":13,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F746573203134,'[{\"number\":14,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"saga_step\":\"flow\",\"stamp\":{\"at\":\"2027-01-09T21:38:41.162349Z\",\"position\":5},\"shows_text\":true},{\"number\":4,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\",\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F7465732036,'[{\"number\":6,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":7,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E6E6F7465732038,'[{\"number\":8,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":9,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":10,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":11,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-09T21:38:41.248347Z\",\"position\":3,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-09T21:38:41.246127Z\",\"position\":2,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-09T21:38:41.172456Z\",\"position\":1,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E776169742061,'{\"since\":\"2027-01-09T21:38:41.203956Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E776169742062,'{\"since\":\"2027-01-09T21:38:41.203956Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-09T21:38:41.180355Z\",\"until\":\"2027-01-09T21:38:41.180355Z\",\"saga_step\":\"flow\",\"version\":1,\"position\":11}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-09T21:38:41.164355Z\",\"until\":\"2027-01-09T21:38:41.164355Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.194878Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.195386Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.271913Z\\\",\\\"position\\\":25}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.157848Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.160222Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1e9-724a-a356-a8d0d24c6e64',0x61,'{\"result\":\"a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.802446Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1e9-724a-a356-a8d0d24c6e64',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"called\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":2,\"kind\":\"called\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1e9-724a-a356-a8d0d24c6e64',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"seen\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":4,\"kind\":\"seen\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":5,\"kind\":\"called\",\"name\":\"acemq.wait go\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1e9-724a-a356-a8d0d24c6e64',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-09T21:38:41.809830Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":4}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1e9-724a-a356-a8d0d24c6e64',0x62,'{\"result\":\"b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.805001Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1eb-7d31-af1f-3a6d62bb4e22',0x312E20646F6E6520312028617474656D7074203129,'{\"result\":\"1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:41.805122Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1eb-7d31-af1f-3a6d62bb4e22',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"1\\\",\\\"refuse\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b1eb-7d31-af1f-3a6d62bb4e22',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-09T21:38:41.807918Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"saga_step\":\"refuse\",\"version\":1,\"position\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b2ec-7ba4-8541-973000bf34dd',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-09T21:38:42.057035Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b2ec-7ba4-8541-973000bf34dd',0x7374617274,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.053963Z\\\",\\\"position\\\":0,\\\"children\\\":[\\\"01a2fc63-b304-7a8f-bb8b-c61f2d38a242\\\",\\\"01a2fc63-b304-7a8f-bb8b-c61f2d38a243\\\"]}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E72656365697074206F726465720A31,'{\"at\":\"2024-03-01T00:00:00Z\",\"position\":1,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E72656365697074206F726465720A32,'{\"at\":\"2024-04-30T00:00:00Z\",\"position\":3,\"id\":\"request-7\",\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E7265636569707420726174696E670A31,'{\"at\":\"2024-04-30T00:00:00Z\",\"position\":2,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E7369676E616C206F726465720A31,'{\"result\":\"pause\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E7369676E616C206F726465720A32,'{\"result\":\"resume\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E7369676E616C20726174696E670A31,'{\"result\":\"good\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E77616974206D6F6E74682030,'{\"since\":\"2024-01-01T00:00:00Z\",\"until\":\"2024-01-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E77616974206D6F6E74682031,'{\"since\":\"2024-01-31T00:00:00Z\",\"until\":\"2024-03-01T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E77616974206D6F6E74682032,'{\"since\":\"2024-03-01T00:00:00Z\",\"until\":\"2024-03-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E77616974206D6F6E74682033,'{\"since\":\"2024-03-01T00:00:00Z\",\"until\":\"2024-03-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E77616974206D6F6E74682034,'{\"since\":\"2024-03-31T00:00:00Z\",\"until\":\"2024-04-30T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":21}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E77616974206D6F6E74682035,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":\"2024-05-30T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":25}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E776169746564206D6F6E74682030,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E776169746564206D6F6E74682031,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E776169746564206D6F6E74682032,'{\"signal\":\"acemq.signal order\\n1\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E776169746564206D6F6E74682033,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6163656D712E776169746564206D6F6E74682034,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6368617267652030,'{\"result\":\"unchanged: charge 0\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.297300Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6368617267652031,'{\"result\":\"unchanged: charge 1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.368998Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6368617267652032,'{\"result\":\"unchanged: charge 2\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.429814Z\\\",\\\"position\\\":8}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6368617267652033,'{\"result\":\"unchanged: charge 3\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.498379Z\\\",\\\"position\\\":15}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6368617267652034,'{\"result\":\"unchanged: charge 4\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.580161Z\\\",\\\"position\\\":19}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6368617267652035,'{\"result\":\"unchanged: charge 5\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.662397Z\\\",\\\"position\\\":23}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x6F6265792032,'{\"result\":\"unchanged: pause\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.493540Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x72656D696E642030,'{\"result\":\"unchanged: remind 0\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.304818Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x72656D696E642031,'{\"result\":\"unchanged: remind 1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.372689Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x72656D696E642032,'{\"result\":\"unchanged: remind 2\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.433713Z\\\",\\\"position\\\":9}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x72656D696E642033,'{\"result\":\"unchanged: remind 3\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.501728Z\\\",\\\"position\\\":16}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x72656D696E642034,'{\"result\":\"unchanged: remind 4\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.582968Z\\\",\\\"position\\\":20}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71',0x72656D696E642035,'{\"result\":\"unchanged: remind 5\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.665161Z\\\",\\\"position\\\":24}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"remind 0\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"version\":2},{\"number\":2,\"kind\":\"excused\",\"name\":\"remind 1\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"version\":2},{\"number\":3,\"kind\":\"excused\",\"name\":\"remind 2\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"version\":2},{\"number\":4,\"kind\":\"excused\",\"name\":\"remind 3\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"version\":2}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E72656365697074206F726465720A31,'{\"at\":\"2024-03-01T00:00:00Z\",\"position\":1,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E72656365697074206F726465720A32,'{\"at\":\"2024-04-30T00:00:00Z\",\"position\":3,\"id\":\"request-7\",\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E7265636569707420726174696E670A31,'{\"at\":\"2024-04-30T00:00:00Z\",\"position\":2,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E7369676E616C206F726465720A31,'{\"result\":\"pause\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E7369676E616C206F726465720A32,'{\"result\":\"resume\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E7369676E616C20726174696E670A31,'{\"result\":\"good\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E76657273696F6E2032,'5','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E77616974206D6F6E74682030,'{\"since\":\"2024-01-01T00:00:00Z\",\"until\":\"2024-01-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E77616974206D6F6E74682031,'{\"since\":\"2024-01-31T00:00:00Z\",\"until\":\"2024-03-01T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E77616974206D6F6E74682032,'{\"since\":\"2024-03-01T00:00:00Z\",\"until\":\"2024-03-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E77616974206D6F6E74682033,'{\"since\":\"2024-03-01T00:00:00Z\",\"until\":\"2024-03-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E77616974206D6F6E74682034,'{\"since\":\"2024-03-31T00:00:00Z\",\"until\":\"2024-04-30T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":2,\"position\":21}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E77616974206D6F6E74682035,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":\"2024-05-30T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":2,\"position\":25}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E776169746564206D6F6E74682030,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E776169746564206D6F6E74682031,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E776169746564206D6F6E74682032,'{\"signal\":\"acemq.signal order\\n1\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E776169746564206D6F6E74682033,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6163656D712E776169746564206D6F6E74682034,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6368617267652030,'{\"result\":\"versioned: charge 0\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.298758Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6368617267652031,'{\"result\":\"versioned: charge 1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.367103Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6368617267652032,'{\"result\":\"versioned: charge 2\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.430285Z\\\",\\\"position\\\":8}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6368617267652033,'{\"result\":\"versioned: charge 3\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.499873Z\\\",\\\"position\\\":15}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6368617267652034,'{\"result\":\"versioned: charge 4\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.591152Z\\\",\\\"position\\\":20}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6368617267652035,'{\"result\":\"versioned: charge 5\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.661852Z\\\",\\\"position\\\":24}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x6F6265792032,'{\"result\":\"versioned: pause\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.496411Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x72656D696E642030,'{\"result\":\"versioned: remind 0\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.305408Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x72656D696E642031,'{\"result\":\"versioned: remind 1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.370447Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x72656D696E642032,'{\"result\":\"versioned: remind 2\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.434242Z\\\",\\\"position\\\":9}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260',0x72656D696E642033,'{\"result\":\"versioned: remind 3\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.503158Z\\\",\\\"position\\\":16}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"remind 0\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":2,\"kind\":\"excused\",\"name\":\"remind 1\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":3,\"kind\":\"excused\",\"name\":\"remind 2\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":4,\"kind\":\"excused\",\"name\":\"remind 3\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E72656365697074206F726465720A31,'{\"at\":\"2024-03-01T00:00:00Z\",\"position\":1,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E72656365697074206F726465720A32,'{\"at\":\"2024-04-30T00:00:00Z\",\"position\":3,\"id\":\"request-7\",\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E7265636569707420726174696E670A31,'{\"at\":\"2024-04-30T00:00:00Z\",\"position\":2,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E7369676E616C206F726465720A31,'{\"result\":\"pause\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E7369676E616C206F726465720A32,'{\"result\":\"resume\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E7369676E616C20726174696E670A31,'{\"result\":\"good\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E77616974206D6F6E74682030,'{\"since\":\"2024-01-01T00:00:00Z\",\"until\":\"2024-01-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E77616974206D6F6E74682031,'{\"since\":\"2024-01-31T00:00:00Z\",\"until\":\"2024-03-01T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E77616974206D6F6E74682032,'{\"since\":\"2024-03-01T00:00:00Z\",\"until\":\"2024-03-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E77616974206D6F6E74682033,'{\"since\":\"2024-03-01T00:00:00Z\",\"until\":\"2024-03-31T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E77616974206D6F6E74682034,'{\"since\":\"2024-03-31T00:00:00Z\",\"until\":\"2024-04-30T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":20}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E77616974206D6F6E74682035,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":\"2024-05-30T00:00:00Z\",\"type\":\"str\",\"signals\":{\"order\":{\"name\":\"str\",\"schema\":{\"type\":\"string\"}}},\"version\":1,\"position\":24}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E776169746564206D6F6E74682030,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E776169746564206D6F6E74682031,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E776169746564206D6F6E74682032,'{\"signal\":\"acemq.signal order\\n1\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E776169746564206D6F6E74682033,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6163656D712E776169746564206D6F6E74682034,'{\"has_timed_out\":true}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6368617267652030,'{\"result\":\"unversioned: charge 0\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.299410Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6368617267652031,'{\"result\":\"unversioned: charge 1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.368519Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6368617267652032,'{\"result\":\"unversioned: charge 2\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.428252Z\\\",\\\"position\\\":8}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6368617267652033,'{\"result\":\"unversioned: charge 3\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.500403Z\\\",\\\"position\\\":15}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6368617267652034,'{\"result\":\"unversioned: charge 4\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.587208Z\\\",\\\"position\\\":19}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6368617267652035,'{\"result\":\"unversioned: charge 5\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.660327Z\\\",\\\"position\\\":23}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x6F6265792032,'{\"result\":\"unversioned: pause\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.496886Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x72656D696E642030,'{\"result\":\"unversioned: remind 0\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.305925Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x72656D696E642031,'{\"result\":\"unversioned: remind 1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.372165Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x72656D696E642032,'{\"result\":\"unversioned: remind 2\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.432306Z\\\",\\\"position\\\":9}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316',0x72656D696E642033,'{\"result\":\"unversioned: remind 3\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.503675Z\\\",\\\"position\\\":16}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x6163656D712E6465617468203435373332623136303965643739333263663134656631622030316132666336332D623563652D376538302D383634332D353732376334363365633539,'[\"01a2fc63-b5ce-7e80-8643-5727c463ec59\",\"fatal\",\"FatalError: unreadable\"]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x6163656D712E656E717565756564203333353063346566613139353637373830653931376238642030316132666336332D623563652D376538302D383634332D353732376334363365633538,'[[\"01a2fc63-b5ce-7e80-8643-5727c463ec58\",\"c557a1338f5366c263a30847\",\"3f797a2fccc7204564f16c62\",\"fc665f183270\",false,0,true,1799530723,0,1,\"cbdd9181096e\"],[\"01a2fc63-b5ce-7e80-8643-5727c463ec59\",\"c557a1338f5366c263a30847\",\"b5183e22b13f2f5b11b131a9\",\"fc665f183270\",false,0,true,1799530723,0,1,\"cbdd9181096e\"],[\"01a2fc63-b5ce-7e80-8643-5727c463ec5a\",\"c557a1338f5366c263a30847\",\"e588e126c325c1854a359dd0\",\"fc665f183270\",false,0,true,1799530723,0,1,\"cbdd9181096e\"]]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x6163656D712E726573756C742030316132666336332D623563652D376538302D383634332D353732376334363365633538,'{\"result\":0}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x6163656D712E726573756C742030316132666336332D623563652D376538302D383634332D353732376334363365633561,'{\"result\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x6163656D712E7761697420676F,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":7}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x6163656D712E77616974207061676573,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":null,\"jobs\":3,\"version\":1,\"position\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x6163656D712E776169746564207061676573,'{\"deaths\":\"45732b1609ed7932cf14ef1b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7',0x7374617274,'{\"result\":{\"acemq.jobs\":\"c$|xlRx&V5G)hZ0GuBNqO-|J{Pqi@6wJ<X=)-^RZGEX)!Gfqu5wNTO_MwumX$`X}gb)uCD64O(G>X9jsaC%}vF_4c;0fkG7N>g><L~JYo=Jzsp\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.773071Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b61a-742f-bbbf-6973f386e364',0x6163656D712E656E717565756564203333353063346566613139353637373830653931376238642030316132666336332D623636332D376633632D386365632D326139373162653135336636,'[[\"01a2fc63-b663-7f3c-8cec-2a971be153f6\",\"c557a1338f5366c263a30847\",\"c01a1757b683861d2cb66430\",\"ddd3fa286de4\",true,0,true,1802122723,2592000,1,\"cbdd9181096e\"],[\"01a2fc63-b663-7f3c-8cec-2a971be153f7\",\"c557a1338f5366c263a30847\",\"24f6158e56865c90bcee1878\",\"ddd3fa286de4\",true,0,true,1802122723,2592000,1,\"cbdd9181096e\"]]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b61a-742f-bbbf-6973f386e364',0x6163656D712E77616974207061676573,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":null,\"jobs\":2,\"version\":1,\"position\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b61a-742f-bbbf-6973f386e364',0x7374617274,'{\"result\":{\"acemq.jobs\":\"c$|xlRx&V5G)hZ0GuBNq0}|$G#>u)C$*IY@Mv0c@hDoW0rp9SzN;<?SGgpe$iB>8|Oiu->2U9S9F;t)!BvMjTnyLdLVq*c1V<dt\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.922035Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b61b-778f-b261-5443a03b5f16',0x6163656D712E656E717565756564203333353063346566613139353637373830653931376238642030316132666336332D623632332D373461622D396531372D306530326138363432616339,'[[\"01a2fc63-b623-74ab-9e17-0e02a8642ac9\",\"c557a1338f5366c263a30847\",\"e024c6b6ba590d736c9a206b\",\"ddd3fa286de4\",true,0,true,1802122723,2592000,1,\"cbdd9181096e\"],[\"01a2fc63-b623-74ab-9e17-0e02a8642aca\",\"c557a1338f5366c263a30847\",\"5d7b94dbe84fa8ec24303ca4\",\"ddd3fa286de4\",true,0,true,1802122723,2592000,1,\"cbdd9181096e\"]]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b61b-778f-b261-5443a03b5f16',0x6163656D712E77616974207061676573,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":null,\"jobs\":2,\"version\":1,\"position\":2}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b61b-778f-b261-5443a03b5f16',0x7374617274,'{\"result\":{\"acemq.jobs\":\"c$|xlRx&V5G)hZ0GuBNqGcwjSH%Uy=wM;cM*EL8rFiNyAGcig`wp7v~Mp>d#tWLC2L1KC;P(7G}@r$7X#UPQAqS90y5D^;-08Zi~&j\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:42.855757Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b71a-7bc4-a878-a9beacebd1d4',0x6163656D712E7761697420676F,'{\"since\":\"2024-04-30T00:00:00Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b71a-7bc4-a878-a9beacebd1d4',0x616464207570,'{\"result\":{\"fee\":\"0.30\",\"raw\":\"AP8=\",\"by year\":{\"2024\":1}},\"unfit\":[\"dict[str, typing.Any]\",\"`result[…]` is Decimal, and would arrive as text\"],\"places\":\"[[\\\"fee\\\",\\\"Decimal\\\"],[\\\"raw\\\",\\\"bytes\\\"],[\\\"by year\\\",\\\"keys int\\\"]]\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:43.127703Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2fc63-b71f-7f61-ba08-5e316d64477d',0x71756F7465,'{\"result\":{\"cents\":500},\"unfit\":[\"<class \'tests.stored.programs.workflows.Price\'>\",\"`result.cents` would arrive with another value\"],\"converted\":[\"`result.cents` would arrive with another value\",\"cents\"],\"places\":\"[]\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-09T21:38:43.129393Z\\\",\\\"position\\\":0}\"}','application/json');
CREATE TABLE `acemq_job_subqueues` (
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  PRIMARY KEY (`queue`,`task`,`node`,`rank_key`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','flow','',0,2951845720136608786);
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','saga.pay','',0,7614303744600833957);
INSERT INTO `acemq_job_subqueues` VALUES ('cancels','acemq.cancel','',-100,3516331364099516266);
INSERT INTO `acemq_job_subqueues` VALUES ('cancels','acemq.wake','',0,7974776246176073066);
INSERT INTO `acemq_job_subqueues` VALUES ('cancels','late','',0,5714211560666096941);
INSERT INTO `acemq_job_subqueues` VALUES ('confirmations','confirm','',0,1299074413752146806);
INSERT INTO `acemq_job_subqueues` VALUES ('documents','acemq.cancel','',-100,4707435560207492283);
INSERT INTO `acemq_job_subqueues` VALUES ('documents','acemq.wake','',0,5246128951325041406);
INSERT INTO `acemq_job_subqueues` VALUES ('documents','late','',0,8584778857773256210);
INSERT INTO `acemq_job_subqueues` VALUES ('fulfilments','fulfil','',0,-1799530721026862);
INSERT INTO `acemq_job_subqueues` VALUES ('gaps','gaps','',0,5718456566391631688);
INSERT INTO `acemq_job_subqueues` VALUES ('gaps','page','',0,5682700551320018857);
INSERT INTO `acemq_job_subqueues` VALUES ('groups','echo','',0,9024665364795635896);
INSERT INTO `acemq_job_subqueues` VALUES ('imports','import','',0,2275824229634695502);
INSERT INTO `acemq_job_subqueues` VALUES ('invoices','converted','',0,2747731001415880643);
INSERT INTO `acemq_job_subqueues` VALUES ('invoices','loose','',0,4607414038615047267);
INSERT INTO `acemq_job_subqueues` VALUES ('pages','page','',0,4343915588955281417);
INSERT INTO `acemq_job_subqueues` VALUES ('payments','pay','',0,-1799530721026862);
INSERT INTO `acemq_job_subqueues` VALUES ('questions','ask','',0,3807678881874761793);
INSERT INTO `acemq_job_subqueues` VALUES ('results','echo','',0,-1799530721026862);
INSERT INTO `acemq_job_subqueues` VALUES ('rows','row','',0,7358697977683444357);
INSERT INTO `acemq_job_subqueues` VALUES ('sagas','saga.place','',0,8690723771379464665);
INSERT INTO `acemq_job_subqueues` VALUES ('subscriptions','subscription.unchanged','',0,7670465675856277100);
INSERT INTO `acemq_job_subqueues` VALUES ('subscriptions','subscription.unversioned','',0,4468529666627258525);
INSERT INTO `acemq_job_subqueues` VALUES ('subscriptions','subscription.versioned','',0,7218699095625819682);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','order','',0,1235200286048018309);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','saga.order','',0,9113329200356127964);
INSERT INTO `acemq_job_subqueues` VALUES ('words','echo','',0,3322515331688141359);
CREATE TABLE `acemq_job_tags` (
  `tag` varbinary(256) NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`tag`,`job_id`),
  KEY `acemq_job_tags_job` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_ticks` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `checked_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`,`scope`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_ticks` VALUES ('yearly','cluster',1799530720839451);
CREATE TABLE `acemq_job_waits` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `parent` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `failed` smallint(6) NOT NULL,
  PRIMARY KEY (`job_id`,`parent`),
  KEY `acemq_job_waits_parent_failed_job` (`parent`,`failed`,`job_id`),
  KEY `acemq_job_waits_job_id_failed_parent` (`job_id`,`failed`,`parent`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_waits` VALUES ('01a2fc63-aeae-760c-abdd-059876b81bfd','01a2fc63-aea2-7558-84a1-333c60799d25',0);
INSERT INTO `acemq_job_waits` VALUES ('01a2fc63-aeae-760c-abdd-059876b81bfd','01a2fc63-aeab-7fb9-a2ee-fd626370cb16',0);
INSERT INTO `acemq_job_waits` VALUES ('018f2c4d-1400-7148-81cf-38b2b52bec25','01a2fc63-b623-74ab-9e17-0e02a8642ac9',0);
INSERT INTO `acemq_job_waits` VALUES ('018f2c4d-1400-7148-81cf-38b2b52bec25','01a2fc63-b623-74ab-9e17-0e02a8642aca',0);
CREATE TABLE `acemq_job_workers` (
  `id` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `host` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `pid` bigint(20) NOT NULL,
  `version` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queues` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `tasks` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `concurrency` int(11) NOT NULL,
  `in_flight` int(11) NOT NULL,
  `state` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `started_at` bigint(20) NOT NULL,
  `heartbeat_at` bigint(20) NOT NULL,
  `alive_until` bigint(20) NOT NULL,
  `longest_block` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_jobs` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT '',
  `rank_key` smallint(6) NOT NULL DEFAULT 0,
  `due_at` bigint(20) NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `eligible_since` bigint(20) NOT NULL,
  `fence` bigint(20) NOT NULL DEFAULT 0,
  `attempt` int(11) NOT NULL DEFAULT 0,
  `interruptions` int(11) NOT NULL DEFAULT 0,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `cancel_at` bigint(20) DEFAULT NULL,
  `cancel_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `cancel_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `requeued_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `max_attempts` int(11) DEFAULT NULL,
  `max_age` bigint(20) DEFAULT NULL,
  `retry_after_crash` smallint(6) NOT NULL DEFAULT 0,
  `progress` smallint(6) DEFAULT NULL,
  `progress_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `schedule` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scheduled_for` bigint(20) DEFAULT NULL,
  `occurrence` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `dedupe_key` varbinary(1020) DEFAULT NULL,
  `dedupe_until` smallint(6) DEFAULT NULL,
  `lock_key` varbinary(1020) DEFAULT NULL,
  `after_ids` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `after_end` smallint(6) DEFAULT NULL,
  `awaited` smallint(6) DEFAULT NULL,
  `created_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `tags` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `headers` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `state` smallint(6) NOT NULL,
  `waiting` smallint(6) NOT NULL DEFAULT 0,
  `fetch_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `lease_until` bigint(20) DEFAULT NULL,
  `turn` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_jobs_cancelled` (`worker`,`cancel_at`),
  KEY `acemq_jobs_fetched` (`fetch_id`),
  KEY `acemq_jobs_blocked` (`lock_key`,`created_at`,`id`),
  KEY `acemq_jobs_leased` (`lease_until`,`state`),
  KEY `acemq_jobs_turns` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`turn`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_pending` (`state`,`queue`,`task`,`node`,`rank_key`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_scheduled` (`schedule`,`scope`),
  KEY `acemq_jobs_later` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`due_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs` VALUES ('018f2c4d-1400-7148-81cf-38b2b52bec25','cancels','acemq.wake','',0,1714435200000000,1714435200000001,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,'[\"01a2fc63-b623-74ab-9e17-0e02a8642ac9\",\"01a2fc63-b623-74ab-9e17-0e02a8642aca\"]',1,NULL,NULL,NULL,'{\"job_id\":\"01a2fc63-b61b-778f-b261-5443a03b5f16\",\"signal\":\"acemq.jobs 8c87f8ac69f5ae50c0617f61\",\"number\":0}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-ae36-7489-89c4-202477f52e1f','words','echo','',0,4953217120665557,4953130720665557,4953217120665557,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953217120665557,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"never\"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-aea2-7558-84a1-333c60799d25','words','echo','',0,1799530720930616,1799530720930616,1799530720930616,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530720930616,NULL,0x6B6579,0,NULL,NULL,NULL,1,NULL,NULL,'{\"word\":\"once\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-aea5-752d-9540-8befcaed86f1','words','echo','',0,1799530720933605,1799530720933605,1799530720933605,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530720933605,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"first\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-aeab-7fb9-a2ee-fd626370cb16','words','echo','',0,1799530720940284,1799530720940284,1799530720940284,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530720940284,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,1,NULL,NULL,'{\"word\":\"second\"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-aeae-760c-abdd-059876b81bfd','words','echo','',0,1799530720943756,1799530720943756,1799530720943756,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530720943756,NULL,NULL,NULL,NULL,'[\"01a2fc63-aeab-7fb9-a2ee-fd626370cb16\",\"01a2fc63-aea2-7558-84a1-333c60799d25\"]',0,NULL,NULL,NULL,'{\"word\":\"last\"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-af4d-7153-9d90-4a8aa83aa9b2','waiting','order','',0,2115149921280987,1799530721102344,2115149921280987,129220485,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530721102344,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-af4f-7766-a3be-a9387a4cec47','waiting','saga.order','',0,2115149921284339,1799530721103721,2115149921284339,129220485,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530721103721,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b01b-73e8-9134-b4d847b1154d','groups','echo','',0,1799530721308479,1799530721308479,1799530721308479,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530721308479,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b01d-785f-8cbe-25b35d975f04','groups','echo','',0,1799530721309774,1799530721309774,1799530721309774,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530721309774,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b01e-76bb-8b77-6e7541042c0f','groups','echo','',0,1799530721310658,1799530721310658,1799530721310658,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530721310658,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b01f-77d7-ba42-fb32916fe51a','groups','echo','',0,1799530721311728,1799530721311728,1799530721311728,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530721311728,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"b\"}','application/json','{\"acemq-group\":\"b\"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b1e9-724a-a356-a8d0d24c6e64','bookings','flow','',0,2115149921820357,1799530721770573,2115149921820357,129220487,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530721770573,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"flow\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b1eb-7d31-af1f-3a6d62bb4e22','bookings','saga.pay','',0,2115149921815582,1799530721772224,2115149921815582,129220487,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530721772224,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"saga\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b2ec-7ba4-8541-973000bf34dd','imports','import','',0,2115149922060750,1799530722030243,2115149922060750,129220488,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530722030243,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b304-7a8f-bb8b-c61f2d38a242','rows','row','',0,1799530722053253,1799530722053253,1799530722053253,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530722053253,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"number\":0}','application/json','{\"correlation-id\":\"01a2fc63-b2ec-7ba4-8541-973000bf34dd\"}',1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b304-7a8f-bb8b-c61f2d38a243','rows','row','',0,1799530722053253,1799530722053253,1799530722053253,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530722053253,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"number\":1}','application/json','{\"correlation-id\":\"01a2fc63-b2ec-7ba4-8541-973000bf34dd\"}',1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b3da-738c-9fc6-b8e79f143d71','subscriptions','subscription.unchanged','',0,1714435200000000,1704067200000000,1714435200000000,6,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1704067200000000,NULL,0x616461,0,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b3df-7274-84a6-15b485f6b260','subscriptions','subscription.versioned','',0,1714435200000000,1704067200000000,1714435200000000,6,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1704067200000000,NULL,0x616461,0,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b3e1-7898-b1d5-a1cfd432b316','subscriptions','subscription.unversioned','',0,1714435200000000,1704067200000000,1714435200000000,6,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1704067200000000,NULL,0x616461,0,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b5b9-75c7-894b-c3aa037a55b7','gaps','gaps','',0,1714478400000000,1714435200000000,1714478400000000,1,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b623-74ab-9e17-0e02a8642ac9','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{\"number\":20}','application/json','{\"correlation-id\":\"01a2fc63-b61b-778f-b261-5443a03b5f16\"}',1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b623-74ab-9e17-0e02a8642aca','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{\"number\":21}','application/json','{\"correlation-id\":\"01a2fc63-b61b-778f-b261-5443a03b5f16\"}',1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b70f-7229-a79e-f73134a00357','cancels','acemq.cancel','',-100,1714435200000000,1714435200000000,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,1000,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"job_id\":\"01a2fc63-b61b-778f-b261-5443a03b5f16\",\"actor\":{\"by\":\"ben\",\"via\":\"code\",\"request\":null},\"note\":\"\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b71a-7bc4-a878-a9beacebd1d4','invoices','loose','',0,2030054400000000,1714435200000000,2030054400000000,1,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b77c-7ff1-94cc-b7810de11dcc','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{\"acemq-cost\":\"5000\",\"acemq-group\":\"costly\"}',1,0,0,NULL,NULL,1078760863776025199);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b780-7aaa-83f6-61d0fba5c51a','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{\"acemq-cost\":\"5000\",\"acemq-group-rate\":\"5000/60.0\",\"acemq-group\":\"large\"}',1,0,0,NULL,NULL,728792133309772703);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-b781-7e12-9cea-0ce11d9b988d','questions','ask','',0,1714435800000000,1714435200000000,1714435200000000,1,1,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'throttled','throttled; try again after 0:10:00',NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{\"acemq-group\":\"throttled\"}',1,0,2,NULL,NULL,2098440966289848335);
INSERT INTO `acemq_jobs` VALUES ('01a2fc63-c074-7b84-84bc-083c502428d1','confirmations','confirm','',0,1799530725508060,1799530725508060,1799530725508060,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530725508060,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"name\":\"confirmation\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
CREATE TABLE `acemq_jobs_dead` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT '',
  `rank_key` smallint(6) NOT NULL DEFAULT 0,
  `due_at` bigint(20) NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `eligible_since` bigint(20) NOT NULL,
  `fence` bigint(20) NOT NULL DEFAULT 0,
  `attempt` int(11) NOT NULL DEFAULT 0,
  `interruptions` int(11) NOT NULL DEFAULT 0,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `cancel_at` bigint(20) DEFAULT NULL,
  `cancel_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `cancel_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `requeued_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `max_attempts` int(11) DEFAULT NULL,
  `max_age` bigint(20) DEFAULT NULL,
  `retry_after_crash` smallint(6) NOT NULL DEFAULT 0,
  `progress` smallint(6) DEFAULT NULL,
  `progress_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `schedule` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scheduled_for` bigint(20) DEFAULT NULL,
  `occurrence` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `dedupe_key` varbinary(1020) DEFAULT NULL,
  `dedupe_until` smallint(6) DEFAULT NULL,
  `lock_key` varbinary(1020) DEFAULT NULL,
  `after_ids` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `after_end` smallint(6) DEFAULT NULL,
  `awaited` smallint(6) DEFAULT NULL,
  `created_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `tags` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `headers` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `dead_at` bigint(20) NOT NULL,
  `reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `error_type` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `traceback` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `fault` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `abandoned` smallint(6) NOT NULL DEFAULT 0,
  `original_payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `edited_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_jobs_dead_dead_at` (`dead_at`,`id`),
  KEY `acemq_jobs_dead_reason_dead_at` (`reason`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_queue_dead_at` (`queue`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_fault_dead_at` (`fault`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_task_dead_at` (`task`,`dead_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-ae42-7809-807d-c901dbd0e574','payments','pay','',0,1799530720893251,1799530720835143,1799530720835143,129220484,2,0,'vm:7347:66a23787',1799530720904238,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799530720835143,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799530720907880,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-aec6-74a1-a29f-5215bd93d930','fulfilments','fulfil','',0,1799530720967445,1799530720967445,1799530720967445,129220483,1,0,'vm:7347:2dc86cad',1799530720981178,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530720967445,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799530720998807,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/tasks/context.py\", line 301, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py\", line 50, in run\n      return self._result_of(await self._guarded(step, partial(self._step, step)))\n             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py\", line 58, in _result_of\n      return step.unwrap()\n             ~~~~~~~~~~~^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py\", line 73, in unwrap\n      raise self.error\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py\", line 318, in _call\n      returned = await self.guards.around(step, returned)\n                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/acemq/jobs/worker/guards/step_guards.py\", line 116, in _around\n      value = await call\n              ^^^^^^^^^^\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-af10-7661-8771-100e61869004','sagas','saga.place','',0,1799530721041643,1799530721041643,1799530721041643,129220484,1,0,'vm:7347:ecda8966',1799530721057337,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530721041643,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"release\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799530721070101,'cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-af12-7a9d-ba27-2763c7330158','sagas','saga.place','',0,1799530721042904,1799530721042904,1799530721042904,129220484,1,0,'vm:7347:ecda8966',1799530721057337,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530721042904,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"refund\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799530721070101,'fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-b5ce-7e80-8643-5727c463ec59','gaps','page','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:7347:4ff32f5f',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"number\":1}','application/json','{\"correlation-id\":\"01a2fc63-b5b9-75c7-894b-c3aa037a55b7\"}',1,1714435200000000,'fatal','FatalError','unreadable','  Traceback (most recent call last):\n    File \"/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py\", line 94, in page\n      raise FatalError(\"unreadable\")\n  acemq.errors.FatalError: unreadable','4691442cf426e770',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-b61a-742f-bbbf-6973f386e364','documents','late','',0,1714478400000000,1714435200000000,1714478400000000,1,0,0,NULL,NULL,1714435200000000,'amy','mistake',NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"first\":10}','application/json',NULL,1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-b61b-778f-b261-5443a03b5f16','cancels','late','',0,1714478400000000,1714435200000000,1714478400000000,1,0,0,NULL,NULL,1714435200000000,'ben',NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"first\":20}','application/json',NULL,1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-b663-7f3c-8cec-2a971be153f6','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,1714435200000000,'amy','with its parent 01a2fc63-b61a-742f-bbbf-6973f386e364: mistake',NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{\"number\":10}','application/json','{\"correlation-id\":\"01a2fc63-b61a-742f-bbbf-6973f386e364\"}',1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-b663-7f3c-8cec-2a971be153f7','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,1714435200000000,'amy','with its parent 01a2fc63-b61a-742f-bbbf-6973f386e364: mistake',NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{\"number\":11}','application/json','{\"correlation-id\":\"01a2fc63-b61a-742f-bbbf-6973f386e364\"}',1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2fc63-b71f-7f61-ba08-5e316d64477d','invoices','converted','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:7347:b00608a5',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1714435200000000,'unreadable','UnreadableResultError','the result of step \'quote\' changes when it is decoded: `result.cents` would arrive with another value; its class converts it at each reading, so convert it before you make the object','','dbe4bff59cfd5e4e',0,NULL,NULL);
CREATE TABLE `acemq_jobs_done` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT '',
  `rank_key` smallint(6) NOT NULL DEFAULT 0,
  `due_at` bigint(20) NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `eligible_since` bigint(20) NOT NULL,
  `fence` bigint(20) NOT NULL DEFAULT 0,
  `attempt` int(11) NOT NULL DEFAULT 0,
  `interruptions` int(11) NOT NULL DEFAULT 0,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `cancel_at` bigint(20) DEFAULT NULL,
  `cancel_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `cancel_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `requeued_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `max_attempts` int(11) DEFAULT NULL,
  `max_age` bigint(20) DEFAULT NULL,
  `retry_after_crash` smallint(6) NOT NULL DEFAULT 0,
  `progress` smallint(6) DEFAULT NULL,
  `progress_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `schedule` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scheduled_for` bigint(20) DEFAULT NULL,
  `occurrence` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `dedupe_key` varbinary(1020) DEFAULT NULL,
  `dedupe_until` smallint(6) DEFAULT NULL,
  `lock_key` varbinary(1020) DEFAULT NULL,
  `after_ids` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `after_end` smallint(6) DEFAULT NULL,
  `awaited` smallint(6) DEFAULT NULL,
  `created_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `tags` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `headers` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `finished_at` bigint(20) NOT NULL,
  `duration` bigint(20) NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_jobs_done_queue_finished_at` (`queue`,`finished_at`,`id`),
  KEY `acemq_jobs_done_finished_at` (`finished_at`,`id`),
  KEY `acemq_jobs_done_task_finished_at` (`task`,`finished_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_done` VALUES ('018f2c4d-1400-7589-854b-aade3c71ebdd','documents','acemq.wake','',0,1714435200000000,1714435200000001,1714435200000000,1,1,0,'vm:7347:effd5520',1714435200000000,NULL,NULL,NULL,NULL,5,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,'[\"01a2fc63-b663-7f3c-8cec-2a971be153f6\",\"01a2fc63-b663-7f3c-8cec-2a971be153f7\"]',1,NULL,NULL,NULL,'{\"job_id\":\"01a2fc63-b61a-742f-bbbf-6973f386e364\",\"signal\":\"acemq.jobs 8c87f8ac69f5ae50c0617f61\",\"number\":0}','application/json',NULL,1,1714435200000000,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2fc63-ae12-73e0-82f6-073573a5630c','results','echo','',0,4953130720665557,4953130720665557,4953130720665557,1,1,0,'vm:7347:e837a2b9',4953130720665557,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953130720665557,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"Zoë €\"}','application/json',NULL,1,4953130720665557,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2fc63-ae40-7823-89d2-35f1577324c3','words','echo','',0,1799530720833233,1799530720833233,1799530720833233,129220483,1,0,'vm:7347:b49b32b2',1799530720856970,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530720833233,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"done\"}','application/json',NULL,1,1799530720863956,6986,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2fc63-b5ce-7e80-8643-5727c463ec58','gaps','page','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:7347:4ff32f5f',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"number\":0}','application/json','{\"correlation-id\":\"01a2fc63-b5b9-75c7-894b-c3aa037a55b7\"}',1,1714435200000000,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2fc63-b5ce-7e80-8643-5727c463ec5a','gaps','page','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:7347:4ff32f5f',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"number\":2}','application/json','{\"correlation-id\":\"01a2fc63-b5b9-75c7-894b-c3aa037a55b7\"}',1,1714435200000000,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2fc63-b6a4-7e4e-9d92-71b650229e2b','documents','acemq.cancel','',-100,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:7347:effd5520',1714435200000000,NULL,NULL,NULL,NULL,1000,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"job_id\":\"01a2fc63-b61a-742f-bbbf-6973f386e364\",\"actor\":{\"by\":\"amy\",\"via\":\"code\",\"request\":null},\"note\":\"mistake\"}','application/json',NULL,1,1714435200000000,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2fc63-b77c-7ff1-94cc-b7810de11dcb','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:7347:65adb219',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{\"acemq-cost\":\"5000\",\"acemq-group\":\"costly\"}',1,1714435200000000,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2fc63-b780-7aaa-83f6-61d0fba5c519','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:7347:65adb219',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{\"acemq-cost\":\"5000\",\"acemq-group-rate\":\"5000/60.0\",\"acemq-group\":\"large\"}',1,1714435200000000,0,'succeeded',NULL);
CREATE TABLE `acemq_message` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue_id` int(11) NOT NULL,
  `state` smallint(6) NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `visible_at` bigint(20) NOT NULL,
  `token` bigint(20) NOT NULL DEFAULT 0,
  `expires_at` bigint(20) DEFAULT NULL,
  `enqueued_at` bigint(20) NOT NULL,
  `holder` varbinary(255) DEFAULT NULL,
  `exchange` varbinary(255) NOT NULL,
  `routing_key` varbinary(255) NOT NULL,
  `headers` longtext NOT NULL,
  `properties` longtext NOT NULL,
  `body` longblob NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `acemq_message_ready` (`queue_id`,`state`,`rank_key`,`seq`),
  KEY `acemq_message_waiting` (`queue_id`,`state`,`visible_at`,`seq`),
  KEY `acemq_message_expiry` (`expires_at`)
) ENGINE=InnoDB AUTO_INCREMENT=53 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_message` VALUES (1,1,0,0,1799530719652182,0,NULL,1799530719652182,NULL,0x6576656E7473,0x6F726465722E706C61636564,'{\"x-acemq-id\":\"o-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719651,\"x-acemq-origin\":\"acemq@vm\",\"client\":\"Zo\\u00eb \\u20ac \\ud83d\\ude00\",\"number\":1}','{\"type\":\"application/json\",\"ordering_key\":\"f\\u00fcr\"}',0xAC010022626F756E6422);
INSERT INTO `acemq_message` VALUES (2,1,0,0,1799530719653734,0,NULL,1799530719653734,NULL,'',0x6F7264657273,'{\"x-acemq-id\":\"o-large\",\"x-acemq-type\":\"orders\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-large\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719652,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC010134656235323263362D656161362D343136632D613431312D333166633238336162343865);
INSERT INTO `acemq_message` VALUES (3,4,0,0,1799530719654434,0,NULL,1799530719654434,NULL,'',0x757267656E74,'{\"x-acemq-id\":\"d827f90c-3bba-44c4-a429-3779e08bab6f\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"d827f90c-3bba-44c4-a429-3779e08bab6f\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719654,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6F726D616C22);
INSERT INTO `acemq_message` VALUES (4,3,0,0,1799530719655060,0,NULL,1799530719655060,NULL,'',0x757267656E742E68696768,'{\"x-acemq-id\":\"f61d76f2-49ce-40b7-9a48-fd5f9c6ec3f0\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"f61d76f2-49ce-40b7-9a48-fd5f9c6ec3f0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719654,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226869676822);
INSERT INTO `acemq_message` VALUES (5,5,2,0,1799530720655686,0,NULL,1799530719655686,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"4e326fba-1eed-401e-8cde-7226ecb6a41f\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"4e326fba-1eed-401e-8cde-7226ecb6a41f\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530720655,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC01002264756522);
INSERT INTO `acemq_message` VALUES (6,5,2,0,4953130719656283,0,NULL,1799530719656283,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"43617492-b642-4263-a9e1-8fdce295ab2a\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"43617492-b642-4263-a9e1-8fdce295ab2a\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":4953130719656,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6576657222);
INSERT INTO `acemq_message` VALUES (8,6,2,0,1799530720678260,1,NULL,1799530719667356,NULL,'',0x6661696C696E67,'{\"x-acemq-id\":\"c71c594d-fbe0-4e43-aa58-0cdda43f3479\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"c71c594d-fbe0-4e43-aa58-0cdda43f3479\",\"x-acemq-attempt\":2,\"x-acemq-first-seen\":1799530719667,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227265747269656422);
INSERT INTO `acemq_message` VALUES (11,7,0,0,1799530719677687,0,NULL,1799530719677687,NULL,'',0x6661696C696E672E646C71,'{\"x-acemq-id\":\"c85f73c5-c044-4f9a-b82f-f165e6b8a1db\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"c85f73c5-c044-4f9a-b82f-f165e6b8a1db\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719667,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no such customer\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799530719677,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x2272656A656374656422);
INSERT INTO `acemq_message` VALUES (12,8,0,0,1799530719677687,0,NULL,1799530719677687,NULL,'',0x6661696C696E672E7061726B6564,'{\"x-acemq-id\":\"ca3e18f1-0804-4bdc-8eca-d01a0fe4633f\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"ca3e18f1-0804-4bdc-8eca-d01a0fe4633f\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719668,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: look at it\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799530719677,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227061726B656422);
INSERT INTO `acemq_message` VALUES (13,9,0,0,1799530719700239,0,NULL,1799530719700239,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"68420afb-def3-4daf-bae1-7882f28d0234\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"68420afb-def3-4daf-bae1-7882f28d0234\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719699,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa1SUOl3MY3XnLXyfomm/XKN7+/zA2qynSUrqPticTjJFzvEC0I/jYNGBUfYOow==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B1DA419DA11CC3BDBC46BB003F38A5D65EB093AA85D67071F46FF11EC27);
INSERT INTO `acemq_message` VALUES (14,9,0,0,1799530719701006,0,NULL,1799530719701006,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"a4360428-c7dd-460e-9c1b-a417c229bc36\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"a4360428-c7dd-460e-9c1b-a417c229bc36\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719700,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa33Squuy8NlHQXmimkGkG7e2Kdc1wZh6NJ6oFFqOwR9q5s1GjnoegIaw/NjtoQ==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B4B1A4C9C6314E414F5D714C30C0E55055EEA1D9F7D91094FF9B44776DC);
INSERT INTO `acemq_message` VALUES (16,11,0,0,1799530719720375,0,NULL,1799530719720375,NULL,'',0x73756D732E62,'{\"x-acemq-id\":\"7b681a09-a0cb-477a-a599-cd75d89ae079\",\"x-acemq-type\":\"sums\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"7b681a09-a0cb-477a-a599-cd75d89ae079\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530719715,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"fae81324-747a-445d-aa90-944b00797002\"}','{\"type\":\"application/json\"}',0x32);
INSERT INTO `acemq_message` VALUES (17,14,1,0,1799530750485116,7,NULL,1799530720407809,0x34623263363162612D376535622D343235362F33,'',0x6A6F75726E616C2E30,'{\"x-acemq-id\":\"32564786-c539-4dc4-a0f9-b553780d779a\",\"x-acemq-type\":\"journal.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"32564786-c539-4dc4-a0f9-b553780d779a\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530720405,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"journal:943263163\",\"x-acemq-mandatory\":true,\"x-acemq-key\":\"ada\"}','{\"type\":\"application/json\"}',0x31);
INSERT INTO `acemq_message` VALUES (18,14,1,0,1799530750485116,1,NULL,1799530720408617,0x34623263363162612D376535622D343235362F33,'',0x6A6F75726E616C2E30,'{\"x-acemq-id\":\"e1734e29-183e-4707-8147-17c30b93f038\",\"x-acemq-type\":\"journal.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"e1734e29-183e-4707-8147-17c30b93f038\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530720408,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"journal:943263163\",\"x-acemq-mandatory\":true,\"x-acemq-key\":\"ada\"}','{\"type\":\"application/json\"}',0x32);
INSERT INTO `acemq_message` VALUES (19,17,0,0,1799530720488704,0,NULL,1799530720488704,NULL,'',0x6A6F75726E616C2E302E68656164,'{\"x-acemq-end-of-head\":true,\"x-acemq-orderly-stop\":true,\"x-acemq-crashes\":3}','{\"id\":\"5dc47bec-fc3e-4699-ad98-844b98d2ec36\"}','');
INSERT INTO `acemq_message` VALUES (21,23,0,0,1799530720528066,0,NULL,1799530720528066,NULL,'',0x666565732E6D61696C2E7061726B6564,'{\"x-acemq-id\":\"f1ff67f5-c3b2-44ee-bbda-1c6015af96d8\",\"x-acemq-type\":\"fees\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"f1ff67f5-c3b2-44ee-bbda-1c6015af96d8\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530720522,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"charge,mail\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"ae56f419-6cdd-49cf-9f5b-be69b9f78e98\",\"x-acemq-error\":\"the step in fees.charge has run, but its result would change: dict is not sent, because `dict[\\u2026]` is Decimal, and would arrive as text; annotate it, as in dict[int, Decimal], or pass its JSON form: str(value), model_dump(mode=\\\"json\\\") or msgspec.to_builtins(value, str_keys=True)\",\"x-acemq-failed-at\":1799530720527,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-doubt\":\"1799530720527 result\",\"x-acemq-failed-queue\":\"fees.mail\"}','{\"type\":\"application/json\"}',0x7B22666565223A22302E3330227D);
INSERT INTO `acemq_message` VALUES (23,25,0,0,1799530720643494,0,NULL,1799530720643494,NULL,0x73656372657473,0x616E79,'{\"x-acemq-id\":\"secret-1\",\"x-acemq-type\":\"any\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"secret-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530720643,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B76A2A1921997BFBFE7967263ADF580CB280F6FB618D4650AD54E3180832A2A5D3D23F14F3BFC);
INSERT INTO `acemq_message` VALUES (28,31,0,0,1799530721379210,0,NULL,1799530721379210,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799530721378,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (29,32,0,0,1799530721383193,0,NULL,1799530721383193,NULL,'',0x7061792E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799530721382,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (30,31,0,0,1799530721387257,0,NULL,1799530721387257,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799530721387,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (35,35,0,0,1799530721586895,0,NULL,1799530721586895,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721571,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530721586,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1,\"x-acemq-failed-doubt\":\"1799530721586 notice notices\"}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (36,34,0,0,1799530721590971,0,NULL,1799530721590971,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"ae3a836f-e74b-4edc-b33d-3e1ce9951483\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721581,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799530721581,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (37,36,0,0,1799530721596533,0,NULL,1799530721596533,NULL,'',0x726566756E64732E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721571,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530721595,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (38,34,0,0,1799530721601407,0,NULL,1799530721601407,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"89f8bff1-1371-4aff-b296-cc60d169bac4\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721589,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799530721589,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (39,35,0,0,1799530721604440,0,NULL,1799530721604440,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721573,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530721604,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1,\"x-acemq-failed-doubt\":\"1799530721604 notice notices\"}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (40,34,0,0,1799530721606971,0,NULL,1799530721606971,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"4d5dd5ae-cdaf-4826-b5dc-806e431ab6b5\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721598,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799530721598,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (49,42,0,0,1799530721968830,0,NULL,1799530721968830,NULL,'',0x617263686976652E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"entry\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1704067200000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"it may be a duplicate: it is older than the claims that its queue still has, so the work may be done. If the work is done, purge or skip it. Otherwise replay or resume it with force. To let messages wait longer, raise max_wait of the inbox\",\"x-acemq-failed-queue\":\"archive\",\"x-acemq-failed-at\":1799530721968,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"x-acemq-failed-doubt\":\"1799530721968 age\"}','{\"type\":\"application/json\"}',0x227061726B656422);
INSERT INTO `acemq_message` VALUES (51,40,0,0,1799530722018235,0,NULL,1799530722018235,NULL,'',0x61726368697665,'{\"x-acemq-id\":\"forced\",\"x-acemq-type\":\"entry\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"forced\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1704067200000,\"x-acemq-origin\":\"acemq@vm\",\"acemq-replayed-from\":\"archive.parked\",\"acemq-replayed-at\":\"2027-01-09T21:38:42Z\",\"acemq-replay-count\":1,\"x-acemq-forced-at\":1799530722017}','{\"type\":\"application/json\"}',0x22666F7263656422);
CREATE TABLE `acemq_meta` (
  `name` varbinary(255) NOT NULL,
  `value` varbinary(255) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_meta` VALUES (0x6465636C617265643A34623263363162612D376535622D34323536,0x313739393533303732303438373830373A31303761303462303A35366663383264662D633835362D346431662D623561652D363032393338623166663261);
INSERT INTO `acemq_meta` VALUES (0x736368656D61,0x31);
INSERT INTO `acemq_meta` VALUES (0x746F706F6C6F6779,0x31303761303462303A3337343934363232363635);
CREATE TABLE `acemq_outbox` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `id` varbinary(64) NOT NULL,
  `order_key` varbinary(255) DEFAULT NULL,
  `exchange_name` varchar(255) NOT NULL,
  `routing_key` varchar(255) NOT NULL,
  `body` longblob NOT NULL,
  `content_type` varchar(255) DEFAULT NULL,
  `headers` longtext NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `attempts` int(11) NOT NULL DEFAULT 0,
  `last_error` varchar(1000) DEFAULT NULL,
  `not_before` bigint(20) DEFAULT NULL,
  `leased_until` bigint(20) DEFAULT NULL,
  `lease_token` bigint(20) NOT NULL DEFAULT 0,
  `published_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`seq`),
  UNIQUE KEY `id` (`id`),
  KEY `acemq_outbox_order` (`order_key`,`published_at`,`seq`),
  KEY `acemq_outbox_pending` (`published_at`,`created_at`,`id`)
) ENGINE=InnoDB AUTO_INCREMENT=16 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_outbox` VALUES (1,0x61653361383336662D653734622D346564632D623333642D336531636539393531343833,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"ae3a836f-e74b-4edc-b33d-3e1ce9951483\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721581,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799530721581,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799530721584,0,NULL,NULL,NULL,319145878,1799530721595);
INSERT INTO `acemq_outbox` VALUES (2,0x38396638626666312D313337312D346166662D623239362D636336306431363962616334,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"89f8bff1-1371-4aff-b296-cc60d169bac4\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721589,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799530721589,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799530721591,0,NULL,NULL,NULL,518380954,1799530721603);
INSERT INTO `acemq_outbox` VALUES (3,0x34643564643561652D636461662D343832362D623564632D383036653433316162366235,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"4d5dd5ae-cdaf-4826-b5dc-806e431ab6b5\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530721598,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799530721598,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799530721601,0,NULL,NULL,NULL,497393376,1799530721659);
INSERT INTO `acemq_outbox` VALUES (4,0x722D30,0x616461,'','records',0x30,'application/json','{\"x-acemq-id\":\"r-0\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722112}',1799530722112,0,NULL,NULL,NULL,279144682,1799530722118);
INSERT INTO `acemq_outbox` VALUES (5,0x722D31,0x616461,'','records',0x31,'application/json','{\"x-acemq-id\":\"r-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722113}',1799530722113,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (6,0x722D32,0x616461,'','records',0x32,'application/json','{\"x-acemq-id\":\"r-2\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-2\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722113}',1799530722113,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (7,0x63643137623734372D643636642D346337322D386661612D393334333333383339313764,NULL,'','hops.b',0x38,'application/json','{\"x-acemq-id\":\"h-1\",\"x-acemq-type\":\"hops\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"h-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722166,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"715d1d3b-bbad-4a3d-a0f6-94c15b9eedc2\"}',1799530722178,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (8,0x36623932626263632D616666632D343436392D386234642D373231366533616135346166,0x616461,'','vaults.3',0xAE01016B1C60C88B6B10B0B9091F6357FBF66B62FBCF925107378DCF0AD7AA2D0DBB4F1AE1,'application/vnd.acemq.encrypted','{\"x-acemq-id\":\"6b92bbcc-affc-4469-8b4d-7216e3aa54af\",\"x-acemq-type\":\"vaults.3\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"6b92bbcc-affc-4469-8b4d-7216e3aa54af\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722212,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa+aSX1ohVj+yLsJtRQVkIIWx3zUzJUN2XIvpz9L5XRuD5kAXuwFFJjbNFiczPw==\",\"x-acemq-mandatory\":true,\"x-acemq-earlier-routing-key\":{\"$map\":{\"x-acemq-key-hash\":\"rgEBa2vR/L9BcGA6EBQELgP2qRzscJ5gZ6bpBNPBKc27thcYOdeuamlHsE0ZFdSyLQ==\",\"x-acemq-mandatory\":true,\"x-acemq-partition-key\":313287821,\"routing key\":\"vaults.1\",\"x-acemq-target\":\"ordered 4 313287821\"}},\"x-acemq-target\":\"ordered 4 943263163\"}',1799530722212,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (9,0x62323762333462352D633439612D343439302D626436352D366364396664373266656263,0x626F62,'','vaults.0',0xAE01016BBF18387AE03B46D2318FBA69072A25193052C4391B042B713FF57C2BECB10021F9,'application/vnd.acemq.encrypted','{\"x-acemq-id\":\"b27b34b5-c49a-4490-bd65-6cd9fd72febc\",\"x-acemq-type\":\"vaults.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"b27b34b5-c49a-4490-bd65-6cd9fd72febc\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722216,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBazwgpm1Dretw6nsxtBadU2SeR6USHCdebcYyu0V8OPohzPriUdwfy7qkpSNHKA==\",\"x-acemq-mandatory\":true,\"x-acemq-earlier-routing-key\":{\"$map\":{\"x-acemq-key-hash\":\"rgEBa3TtWuDzN4OZdePdj5UIpxzIkFmXtXERsXHrTgUGrPNf2s/zZBAyguejERCtng==\",\"x-acemq-mandatory\":true,\"x-acemq-partition-key\":99338958,\"routing key\":\"vaults.2\",\"x-acemq-target\":\"ordered 4 99338958\"}},\"x-acemq-target\":\"ordered 4 2261164244\"}',1799530722216,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (10,0x39613965376133642D613137322D343539322D393337312D613739323436366238623132,0x657665,'','vaults.1',0xAE01016BA880910CD3097ADCD2CE04C68F46F38363C0E1D767DBD45B14B603542DA8147230,'application/vnd.acemq.encrypted','{\"x-acemq-id\":\"9a9e7a3d-a172-4592-9371-a792466b8b12\",\"x-acemq-type\":\"vaults.1\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"9a9e7a3d-a172-4592-9371-a792466b8b12\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722217,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa8Crjpif+unLqadSkgtUYbAWGva0svLR/rMe46YtjeIeXAxm6ZV3dM/VK+pNOQ==\",\"x-acemq-mandatory\":true,\"x-acemq-earlier-routing-key\":{\"$map\":{\"x-acemq-key-hash\":\"rgEBa48mkLDv0MMtD04PRF5bYhhJkSBn1s4KkNVCr0jI69YocG1Jqg30l1/MTe9Mqw==\",\"x-acemq-mandatory\":true,\"x-acemq-partition-key\":576221780,\"routing key\":\"vaults.0\",\"x-acemq-target\":\"ordered 4 576221780\"}},\"x-acemq-target\":\"ordered 4 1537336773\"}',1799530722217,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (11,0x31616534386165342D333334622D346466642D616531632D643562323132386437633664,0x7A6FC3AB,'','vaults.0',0xAE01016B49ECA19FE4F3B1CE01A99ACB6D2362FF950D40AB625A0BEEC16317A90FE4917150A8,'application/vnd.acemq.encrypted','{\"x-acemq-id\":\"1ae48ae4-334b-4dfd-ae1c-d5b2128d7c6d\",\"x-acemq-type\":\"vaults.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"1ae48ae4-334b-4dfd-ae1c-d5b2128d7c6d\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722217,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBaxLdDYMZIwJFy0Op5GZ4AH3s4APgOvG9qvjESVeE44qOin4qG6qlPRIarIMWdA==\",\"x-acemq-mandatory\":true,\"x-acemq-earlier-routing-key\":{\"$map\":{\"x-acemq-key-hash\":\"rgEBawM1uMAZSD9DrxAU1cNAdYUPp9h6kVzF/wHXu+6ZiV9UTzTEGpCuY/ghsutS2g==\",\"x-acemq-mandatory\":true,\"x-acemq-partition-key\":1047649164,\"routing key\":\"vaults.0\",\"x-acemq-target\":\"ordered 4 1047649164\"}},\"x-acemq-target\":\"ordered 4 1125401212\"}',1799530722217,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (12,0x6576656E742D31,NULL,'','webhooks',0x35,'application/json','{\"x-acemq-id\":\"event-1\",\"x-acemq-type\":\"webhooks\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"event-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722230,\"x-acemq-origin\":\"acemq@vm\"}',1799530722231,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (14,0x66316264393333332D333430352D356436352D393365382D343333633437656463343764,NULL,'','webhooks',0x36,'application/json','{\"x-acemq-id\":\"f1bd9333-3405-5d65-93e8-433c47edc47d\",\"x-acemq-type\":\"webhooks\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"event-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530722233,\"x-acemq-origin\":\"acemq@vm\"}',1799530722233,2147483647,'may be a repeat: the outbox has message event-1 with another body or due time',NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (15,0x33356439346335372D313063392D346564642D623538612D356461313436616333326233,0x626F62,'','entries',0x22656E74727922,'application/json','{\"x-acemq-id\":\"35d94c57-10c9-4edd-b58a-5da146ac32b3\",\"x-acemq-type\":\"entries\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"35d94c57-10c9-4edd-b58a-5da146ac32b3\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799530725489,\"x-acemq-origin\":\"acemq@vm\"}',1799530725489,0,NULL,NULL,NULL,0,NULL);
CREATE TABLE `acemq_outbox_slots` (
  `slot` smallint(6) NOT NULL,
  PRIMARY KEY (`slot`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_outbox_slots` SELECT CAST(seq AS SIGNED) + -32768 FROM seq_0_to_65535;
CREATE TABLE `acemq_owner` (
  `queue_id` int(11) NOT NULL,
  `holder` varbinary(255) NOT NULL,
  `until_at` bigint(20) NOT NULL,
  PRIMARY KEY (`queue_id`,`holder`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_queue` (
  `id` int(11) NOT NULL AUTO_INCREMENT,
  `name` varbinary(255) NOT NULL,
  `spec` longtext NOT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `name` (`name`)
) ENGINE=InnoDB AUTO_INCREMENT=57 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_queue` VALUES (1,0x6F7264657273,'{}');
INSERT INTO `acemq_queue` VALUES (2,0x757267656E742E6C6F77,'{}');
INSERT INTO `acemq_queue` VALUES (3,0x757267656E742E68696768,'{}');
INSERT INTO `acemq_queue` VALUES (4,0x757267656E74,'{}');
INSERT INTO `acemq_queue` VALUES (5,0x6C61746572,'{}');
INSERT INTO `acemq_queue` VALUES (6,0x6661696C696E67,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (7,0x6661696C696E672E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (8,0x6661696C696E672E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (9,0x6C65646765722E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (10,0x73756D732E61,'{}');
INSERT INTO `acemq_queue` VALUES (11,0x73756D732E62,'{}');
INSERT INTO `acemq_queue` VALUES (12,0x73756D732E612E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (13,0x73756D732E612E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (14,0x6A6F75726E616C2E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (15,0x6A6F75726E616C2E302E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (16,0x6A6F75726E616C2E302E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (17,0x6A6F75726E616C2E302E68656164,'{}');
INSERT INTO `acemq_queue` VALUES (18,0x666565732E636861726765,'{}');
INSERT INTO `acemq_queue` VALUES (19,0x666565732E6D61696C,'{}');
INSERT INTO `acemq_queue` VALUES (20,0x666565732E6368617267652E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (21,0x666565732E6368617267652E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (22,0x666565732E6D61696C2E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (23,0x666565732E6D61696C2E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (24,0x736563726574,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (25,0x7365637265742D636F7079,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (26,0x7365637265742E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (27,0x7365637265742E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (28,0x7365637265742D636F70792E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (29,0x7365637265742D636F70792E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (30,0x706179,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (31,0x7061792E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (32,0x7061792E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (33,0x726566756E6473,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (34,0x6E6F7469636573,'{}');
INSERT INTO `acemq_queue` VALUES (35,0x726566756E64732E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (36,0x726566756E64732E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (37,0x6163636F756E74732E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (38,0x6163636F756E74732E302E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (39,0x6163636F756E74732E302E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (40,0x61726368697665,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (41,0x617263686976652E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (42,0x617263686976652E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (43,0x766F6C756D65732E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (44,0x766F6C756D65732E302E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (45,0x766F6C756D65732E302E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (46,0x7265636F726473,'{}');
INSERT INTO `acemq_queue` VALUES (47,0x656E7472696573,'{}');
INSERT INTO `acemq_queue` VALUES (48,0x686F70732E61,'{}');
INSERT INTO `acemq_queue` VALUES (49,0x686F70732E62,'{}');
INSERT INTO `acemq_queue` VALUES (50,0x686F70732E612E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (51,0x686F70732E612E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (52,0x7661756C74732E33,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (53,0x7661756C74732E32,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (54,0x7661756C74732E31,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (55,0x7661756C74732E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (56,0x776562686F6F6B73,'{}');
CREATE TABLE `acemq_schema_registry` (
  `id` bigint(20) NOT NULL,
  `subject` varbinary(255) NOT NULL,
  `version` int(11) NOT NULL,
  `kind` varchar(255) NOT NULL,
  `definition` longtext NOT NULL,
  `fingerprint` varchar(64) NOT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `acemq_schema_registry_version` (`subject`,`version`),
  UNIQUE KEY `acemq_schema_registry_fingerprint` (`subject`,`fingerprint`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_schema_registry` VALUES (1,0x6F7264657273,1,'avro','{\"type\": \"string\"}','38a346cadbd3820527bdd4c8fa746275ff6b6435dcb4a7c22e0b2c68bcfed961');
CREATE TABLE `acemq_stream_offsets` (
  `reader` varbinary(255) NOT NULL,
  `stream` varbinary(255) NOT NULL,
  `last_offset` bigint(20) NOT NULL,
  `saved_at` bigint(20) NOT NULL,
  PRIMARY KEY (`reader`,`stream`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_stream_offsets` VALUES (0x736561726368,0x6175646974,41,1799530722249);
