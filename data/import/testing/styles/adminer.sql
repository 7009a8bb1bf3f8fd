-- Written for these tests in the layout of Adminer.
SET NAMES utf8;
SET time_zone = '+00:00';
SET foreign_key_checks = 0;
SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
DROP DATABASE IF EXISTS `adminer`;
CREATE DATABASE `adminer` /*!40100 DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_czech_ci */;
USE `adminer`;
DELIMITER ;;
DROP FUNCTION IF EXISTS `greet`;;
CREATE FUNCTION `greet`(`who` text) RETURNS text DETERMINISTIC COMMENT 'it''s ?' RETURN CONCAT('Čau ', who);;
CREATE EVENT `sweep` ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01 00:00:00' ON COMPLETION PRESERVE DISABLE COMMENT 'c' DO DELETE FROM note;;
DELIMITER ;
DROP VIEW IF EXISTS `greetings`;
CREATE TABLE `greetings` (`g` text);
CREATE TABLE `note` (`id` int PRIMARY KEY, `parent` int, `who` text, FOREIGN KEY (`parent`) REFERENCES `note` (`id`));
TRUNCATE `note`;
INSERT INTO `note` (`id`, `parent`, `who`) VALUES
(1,	9,	'Jiří')
ON DUPLICATE KEY UPDATE `id` = VALUES(`id`), `who` = VALUES(`who`);
DROP TABLE IF EXISTS `greetings`;
CREATE VIEW `greetings` AS select `greet`(`note`.`who`) AS `g`, 'ř' AS `č` from `note`;
