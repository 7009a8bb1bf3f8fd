/*
 Written for these tests in the layout of Navicat.
*/
CREATE DATABASE navicat;
USE navicat;
SET NAMES utf8mb4;
SET FOREIGN_KEY_CHECKS = 0;
DROP TABLE IF EXISTS `file`;
CREATE TABLE `file`  (`id` int NOT NULL, `ok` bit(1), `data` blob, PRIMARY KEY (`id`) USING BTREE) ENGINE = InnoDB ROW_FORMAT = Dynamic;
BEGIN;
INSERT INTO `file` VALUES (1, b'1', 0xFF00);
COMMIT;
DROP VIEW IF EXISTS `marks`;
CREATE ALGORITHM = UNDEFINED SQL SECURITY DEFINER VIEW `marks` AS select '😀文\\' AS `mark`, 0xFF AS `raw` from `file`;
DROP FUNCTION IF EXISTS `smile`;
delimiter ;;
CREATE FUNCTION `smile`() RETURNS text DETERMINISTIC
BEGIN
  RETURN '😀文'; -- A comment.
END
;;
delimiter ;
CREATE VIEW `smiles` AS select smile() AS `s`;
SET NAMES latin1;
CREATE FUNCTION `legacy`() RETURNS text DETERMINISTIC RETURN 'é';
CREATE VIEW `legacies` AS select legacy() AS `a`, 'é' AS `b`;
SET FOREIGN_KEY_CHECKS = 1;
